---@meta
-- Annotations for the Lua language server. In an action, write `---@param ctx Context` and `---@param args NAMEArgs`
-- above the function `run`. The setting "runtime.special": {"ctx.reject": "error"} tells that a rejection never returns.
-- luacheck: globals print table json, ignore 241/ctx

---@alias Scalar string|number|boolean
---@alias Path string|(string|integer)[] A JSON Pointer, or a list of names that need no escaping.

---@class Operation
---@field op "set"|"unset"|"increment"|"add"|"remove"|"max"|"min"|"enable"|"disable"|"observe"|"score"|"reset"|"strike"|"insert"|"append"|"update"|"delete"|"create"|"transfer"|"require"|"expire"
---@field path? Path
---@field value? any
---@field by? number
---@field [string] any

---@class Score
---@field member string
---@field score integer

---@class EntryPage
---@field total integer
---@field entries table[]
---@field [string] any

---@class Context
---@field player string The caller's player id. It is nil if a server calls for no player.
---@field actor string The subject of the caller's token.
---@field region string
---@field now integer The node's time, in milliseconds since 1970.
local ctx = {}

---Returns an integer from 1 to n. Test all preconditions first, because a later `ctx.reject` is an error.
---@param n integer
---@return integer
function ctx.random(n) end

---Ends the call with a reason for the client, and writes nothing.
---@param reason string
function ctx.reject(reason) end

---Returns part of a collection or a leaderboard.
---@param type string
---@param id string
---@param path Path
---@param query? table
---@return EntryPage?
function ctx.entries(type, id, path, query) end

---Adds operations to the call's event. With `once`, returns false if that name is used.
---@param type string
---@param id string
---@param ops Operation[]
---@param options? {once: string}
---@return boolean
function ctx.change(type, id, ops, options) end

---Tells whether a `once` name is used.
---@param type string
---@param id string
---@param name string
---@return boolean
function ctx.used(type, id, name) end

---Creates an aggregate, and returns its id.
---@param type string
---@param state table
---@param prefix? string
---@return string
function ctx.create(type, state, prefix) end

---@param type string
---@param id string
function ctx.delete(type, id) end

---Sets or replaces the aggregate's timer `key`.
---@param type string
---@param id string
---@param key string
---@param action string
---@param args table?
---@param at integer A time like `ctx.now`.
function ctx.schedule(type, id, key, action, args, at) end

---Removes a timer.
---@param type string
---@param id string
---@param key string
function ctx.cancel(type, id, key) end

---Writes to the output of a dry run, to a development node's log, and to the record of a failure.
function print(...) end

---Returns a deep, writable copy of a table or a state.
---@generic T
---@param value T
---@return T
function table.copy(value) end

---@class JsonLibrary
---@field null any JSON's null, which is true in a condition.
---@field list fun(value?: table): table Marks the table, or a new one, as a list.
---@field map fun(value?: table): table Marks the table, or a new one, as a map.
json = {}
