import AWSWire
import ArgumentParser
import EventModel
import Foundation
import Logging
import MemoryPorts
import NodeSettings
import SansIO
import TestSupport
import Testing

@testable import AdminAPI
@testable import busbar

/// Who may use the admin API (docs/reference/admin-api.md).
@Suite struct AdminGateTests {
    private static let ann = "{name: ann, role: operator, tokenFile: ann.token}"
    private static let vic = "{name: vic, role: viewer, tokenFile: vic.token}"
    private static let both = "users: [\(vic), \(ann)]"
    private let annToken = String(repeating: "a", count: 32)
    private let vicToken = String(repeating: "v", count: 32)
    private let folder: String

    init() throws {
        folder = try TemporaryFolders.make("busbar-admin").path
        try write("ann.token", annToken)
        try write("vic.token", vicToken)
    }

    private func write(_ name: String, _ text: String) throws {
        try Data(text.utf8).write(to: URL(fileURLWithPath: "\(folder)/\(name)"))
    }

    private func read(_ admin: String = Self.both) throws -> ConfigurationFile.Reading {
        let text = "data: /d\nlisteners: [{port: 0}]\nidentities: {file: /i}\nadmin: {port: 9090, \(admin)}"
        try write("main.yaml", text)
        return try ConfigurationFile.read(text, file: "\(folder)/main.yaml", environment: [:])
    }

    private func gate(_ admin: String = Self.both) throws -> AdminGate {
        AdminGate(try read(admin).configuration, log: Logger(label: "") { _ in SwiftLogNoOpLogHandler() })
    }

    private func request(_ route: String, _ token: String? = nil, _ headers: [String: String] = [:]) -> HTTPRequest {
        let words = route.split(separator: " ").map(String.init)
        var request = HTTPRequest.admin(words[0], words[1], words.dropFirst(2).joined())
        request.headers += headers.map { HTTPField($0, $1) }
        if let token { request.headers.append(HTTPField("authorization", "Bearer \(token)")) }
        return request
    }

    private func status(_ gate: AdminGate, _ request: HTTPRequest) -> Int? {
        let reply = KeptReply()
        return gate.admit(request, reply, audit: nil) == nil ? reply.response?.status : 200
    }

    @Test func everyRouteRequiresItsRole() throws {
        let gate = try gate()
        let viewers = [
            "GET /doctor", "GET /drain/node",
            "GET /metrics", "HEAD /metrics", "GET /map?bus=b", "GET /accounts/1", "GET /cluster", "GET /cell",
            "GET /drain", "POST /overview", "POST /policy/simulate", "POST /dead-letters {}",
            #"POST /dead-letters {"action":"count"}"#, #"POST /dead-letters {"action":"count-selected","from":1}"#,
        ]
        let operators = [
            "POST /cell/invitations", "POST /drain/node", "POST /drain/cell",
            "GET /explain/1", "POST /tail", "POST /archives/export", "POST /archives/import", "POST /drain",
            "POST /backup", "POST /moves/1", "POST /replays/a", "POST /cluster/keys", "POST /cluster/leave",
            "POST /cell/members", "POST /cell/hand-over", "POST /config/reload", "POST /dead-letters",
            #"POST /dead-letters {"action":"count-selected","eventIds":["e"]}"#,
            #"POST /dead-letters {"action":"peek"}"#, #"POST /dead-letters {"action":"purge"}"#, "GET /unlisted",
            "POST /livez", "GET /livez/../map", "GET /explain/1?/livez", "PUT /map", "POST /purges", "GET /purges/1",
        ]
        let cases = [
            (["GET /livez", "HEAD /readyz"], [200, 200, 200, 200]), (viewers, [401, 401, 200, 200]),
            (operators, [401, 401, 403, 200]),
        ]
        for (routes, expected) in cases {
            for route in routes {
                let found = [nil, annToken + "a", vicToken, annToken].compactMap { status(gate, request(route, $0)) }
                #expect(found == expected, "\(route)")
            }
        }
    }

    @Test func eachDeclaredRouteOfOperatorsRefusesAViewer() throws {
        let gate = try gate()
        for route in AdminRoutes.all {
            let expected: [Int] =
                switch route.role {
                case nil: [200, 200, 200]
                case .viewer?: [401, 200, 200]
                case .operator?: [401, 403, 200]
                }
            let call = route.name + #" {"action":"purge"}"#
            #expect([nil, vicToken, annToken].map { status(gate, request(call, $0)) } == expected, "\(route.name)")
        }
    }

    @Test func webPagesAreRefusedEvenWithoutAuthentication() throws {
        let gate = try gate("allowedHosts: [Proxy.example]")
        for host in ["localhost", "LOCALHOST:1", "127.0.0.1:9090", "[::1]:9090", "[::1]", "::1:9090", "proxy.example"] {
            #expect(status(gate, request("POST /tail", nil, ["host": host])) == 200, "\(host)")
        }
        for host in ["web.example:9090", "localhost.web.example", "127.0.0.1.web.example", "localhost:1@web.example"] {
            #expect(status(gate, request("GET /map", nil, ["host": host])) == 403, "\(host)")
        }
        for origin in ["null", "http://web.example", "http://localhost:3000", "http://localhost:9090"] {
            let found = status(gate, request("GET /map", nil, ["host": "localhost:9090", "origin": origin]))
            #expect(found == (origin.hasSuffix("9090") ? 200 : 403), "\(origin)")
        }
        var remote = request("GET /map", nil, ["host": "node.example"])
        let open = try self.gate("host: 0.0.0.0")
        #expect(status(open, remote) == 403)
        remote.connection.remoteAddress = "192.0.2.1"
        #expect(status(open, remote) == 200)
        remote.headers.append(HTTPField("origin", "http://node.example"))
        #expect(status(open, remote) == 403)
    }

    @Test func tokensAreRotatedAndRevokedAtOnce() throws {
        let (gate, new) = (try gate(), String(repeating: "n", count: 40))
        let cases = [
            ("\u{FEFF}# new\r\n \(new) \r\n\r\n\(annToken)", [200, 200]), (new, [401, 200]), ("", [401, 401]),
        ]
        for (text, expected) in cases {
            try write("ann.token", text)
            #expect([annToken, new, ""].compactMap { status(gate, request("POST /drain", $0)) } == expected + [401])
        }
    }

    @Test func aReloadRemovesUsersButNeverAuthentication() throws {
        let gate = try gate("")
        #expect(gate.apply(try read()) == ["admin.users: changed"])
        for admin in ["", "user: []", "users: "] { #expect(gate.apply(try read(admin)) == []) }
        _ = gate.apply(try read("users: [\(Self.ann)], mistake: 1"))
        #expect([nil, vicToken, annToken].map { status(gate, request("GET /map", $0)) } == [401, 401, 200])
    }

    @Test func errorsInTheConfigurationAreNamed() throws {
        try write("short.token", "hunter2")
        let cases = [
            ("users: []", "at least one"), ("users: [{name: a, role: viewer}]", "needs tokenFile or certificates"),
            ("users: [{name: a, tokenFile: ann.token}]", "role is missing"),
            ("users: [{name: a, role: viewer, tokenFile: short.token}]", "line 1 is not a token"),
            ("users: [{name: a, role: viewer, tokenFile: /dev/zero}]", "regular file"),
            ("users: [{name: a, role: viewer, tokenFile: none}]", "cannot be read"),
            ("users: [\(Self.ann), {name: a, role: viewer, tokenFile: ann.token}]", "must differ"),
            ("users: [{name: a, role: viewer, certificates: [a.example]}]", "needs tls.clientAuthorities"),
            ("allowedHosts: ['a:1']", "without scheme, port"),
        ]
        for (admin, text) in cases {
            let problems = try read(admin).problems.map(\.description)
            #expect(
                problems.count == 1 && problems[0].contains(text) && !problems[0].contains("hunter2"),
                "\(problems)"
            )
        }
        #expect(try read().configuration.adminWarning == nil)
        #expect(try read("").configuration.adminWarning?.contains("no authentication") == true)
    }

    @Test func aCommandSendsATokenOnlyToItsNode() throws {
        _ = try read("\(Self.both), mistake: 1")
        func token(_ url: String) throws -> String? {
            try AdminCredentials.parse([]).client(url, environment: [:], folder: folder).token
        }
        #expect(try token("http://localhost:9090") == annToken)
        #expect(try token("http://127.0.0.1:9091") == nil)
        #expect(try token("http://other.example:9090") == nil)
        try FileManager.default.removeItem(atPath: "\(folder)/ann.token")
        #expect(try token("http://127.0.0.1:9090") == vicToken)
    }

    @Test func theAuditLogNamesTheCaller() throws {
        let (lines, shard) = (KeptRecords(), VirtualShard())
        let audit = OperatorChanges(trail: AuditTrail(log: lines, clock: shard, seed: 1), clock: shard)
        let routes = AdminDispatcher()
        routes.audit = { audit }
        routes.serveAll()
        func send(_ gate: AdminGate, _ route: String, _ token: String?) {
            let forged = request(route, token, [AdminGate.userHeader: "forged"])
            guard let admitted = gate.admit(forged, KeptReply(), audit: audit) else { return }
            #expect(routes.answer(admitted, KeptReply()))
        }
        send(try gate(""), "POST /drain", nil)
        let gate = try gate()
        for route in ["POST /drain", "POST /tail {}", #"POST /tail {"tail":"1"}"#] { send(gate, route, annToken) }
        send(gate, "POST /drain", vicToken)
        for number in 0..<100 { send(gate, "GET /\(number)", nil) }
        let callers = lines.records.compactMap { $0["userIdentity"]?.object?.members.last?.value.string }
        #expect(callers == ["Operator", "ann", "ann", "vic", "Unknown", "Unknown", "Unknown"])
    }
}
