--: given {"mail": [{"text": "hello"}]}
--: patch [{"op": "delete", "path": "/mail", "index": 0}] => mail is kept
--: put {"mail": [{"text": "hello", "read": true}]}
function check(_, _, event)
  for _, op in ipairs(event.ops) do
    if op.op == "update" and not op.value.read then return "mail can only be marked as read" end
    if op.op == "delete" then return "mail is kept" end
  end
end
