#!/usr/bin/env escript
%% Writes emqx-export.tar.gz into the current directory, with Mnesia's checkpoints and erl_tar as EMQX uses them.
%% The password of each user is "secret of " and its name. Run it here: escript make-export.escript
-mode(compile).

main(_) ->
    ok = mnesia:start(),
    {ok, Tar} = erl_tar:open("emqx-export.tar.gz", [write, compressed]),
    ok = erl_tar:add(Tar, <<"edition = ce\nversion = \"5.8.9\"\n">>, "emqx-export/META.hocon", []),
    ok = erl_tar:add(Tar, "cluster.hocon", "emqx-export/cluster.hocon", []),
    table(Tar, emqx_authn_mnesia, [
        user('mqtt:global', <<"ann">>, false),
        user('mqtt:global', <<"jörg"/utf8>>, false),
        user('mqtt:global', <<"root">>, true),
        user('mqtt:global', <<"eve">>, false),
        user('stomp:global', <<"gateway">>, true)
    ]),
    table(Tar, emqx_authn_scram_mnesia, [scram(<<"sam">>)]),
    table(Tar, emqx_acl, [
        [0, [{deny, all, <<"plant/#">>}]],
        [{1, <<"ann">>}, [
            {allow, all, {publish, [{qos, [0, 1]}, {retain, false}]}, <<"plant/+/level">>},
            {allow, {ipaddr, "10.0.0.0/8"}, all, <<"plant/valve">>},
            {allow, subscribe, {eq, <<"plant/1/#">>}}
        ]],
        [{2, <<"kiosk">>}, [{deny, publish, <<"#">>}]]
    ]),
    table(Tar, emqx_banned, [
        ban({username, <<"eve">>}, infinity),
        ban({clientid, <<"forgiven">>}, 1700000001),
        ban({peerhost, {16#2001, 16#db8, 0, 0, 0, 0, 0, 1}}, 4102444800),
        %% An item of 64 KiB has a longer header.
        [{clientid, <<"noisy">>}, <<"admin">>, binary:copy(<<"x">>, 70000), 1700000000, infinity]
    ]),
    {ok, Compiled} = re:compile(<<"^test-">>),
    table(Tar, emqx_banned_rules, [
        ban({clientid_re, {Compiled, <<"^test-">>}}, infinity),
        ban({username_re, <<"^bot[0-9]+$">>}, infinity),
        ban({peerhost_net, {{203, 0, 113, 0}, {203, 0, 113, 255}, 24}}, infinity)
    ]),
    ok = erl_tar:close(Tar).

user(Group, Name, IsSuperuser) ->
    Salt = hex(crypto:hash(md5, Name)),
    [{Group, Name}, hex(crypto:hash(sha256, ["secret of ", Name, Salt])), Salt, IsSuperuser].

scram(Name) ->
    Salt = hex(crypto:hash(md5, Name)),
    Salted = crypto:pbkdf2_hmac(sha256, <<"secret of ", Name/binary>>, Salt, 4096, 32),
    Key = fun(Text) -> crypto:mac(hmac, sha256, Salted, Text) end,
    [{'mqtt:global', Name}, crypto:hash(sha256, Key("Client Key")), Key("Server Key"), Salt, false].

ban(Who, Until) -> [Who, <<"admin">>, <<"a test\n">>, 1700000000, Until].

hex(Bytes) -> string:lowercase(binary:encode_hex(Bytes)).

table(Tar, Name, Rows) ->
    File = atom_to_list(Name),
    {atomic, ok} = mnesia:create_table(Name, [{attributes, lists:sublist([a, b, c, d, e], length(hd(Rows)))}]),
    [ok = mnesia:dirty_write(list_to_tuple([Name | Row])) || Row <- Rows],
    {ok, Name, _} = mnesia:activate_checkpoint([{name, Name}, {min, [Name]}, {ram_overrides_dump, true}]),
    ok = mnesia:backup_checkpoint(Name, File),
    ok = erl_tar:add(Tar, File, "emqx-export/mnesia/" ++ File, []),
    ok = file:delete(File).
