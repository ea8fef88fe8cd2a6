// Replaces Node's header. lmdb calls V8 directly only in the major version that it was compiled for; this build uses N-API alone.
#pragma once

#define NODE_MAJOR_VERSION 0
