module driver

go 1.19

require globalstate v0.0.0

require github.com/gorilla/websocket v1.5.3 // indirect

replace globalstate => ../../../../../clients/go

replace github.com/gorilla/websocket => /usr/share/gocode/src/github.com/gorilla/websocket
