-- A check without a branch for `update` gets an edited entry as a `delete` and an `append`.
--: given {"mail": [{"text": "hello"}]}
--: patch [{"op": "delete", "path": "/mail", "index": 0}] => mail is kept
--: put {"mail": [{"text": "hello", "read": true}]} => mail is kept
function check(_, _, event)
  for _, op in ipairs(event.ops) do
    if op.op == "delete" then return "mail is kept" end
  end
end
