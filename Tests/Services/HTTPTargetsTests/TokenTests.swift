import EventModel
import MemoryPorts
import SansIO
import Testing

@testable import HTTPTargets
@testable import Router
@testable import RouterTestSupport

/// Connections with OAuth client credentials.
@Suite struct TokenTests {
    private static let parameters = #"""
        {"OAuthParameters": {
            "ClientParameters": {"ClientID": "me", "ClientSecret": "s3cret"},
            "AuthorizationEndpoint": "https://auth.example.com/token", "HttpMethod": "POST",
            "OAuthHttpParameters": {"BodyParameters": [{"Key": "scope", "Value": "a b"}]}}}
        """#

    /// An authorization server that gives the tokens t1, t2 and so on for an hour, and an endpoint that refuses some of them.
    private final class Servers {
        var tokens = 0
        var refused: Set<String> = []
        /// Seconds.
        var life = 3_600

        func reply(_ request: HTTPClientRequest) -> ScriptedHTTPClient.Reply {
            if request.host == "auth.example.com" {
                tokens += 1
                let body = #"{"access_token":"t\#(tokens)","token_type":"bearer","expires_in":\#(life)}"#
                return .response(HTTPResponse(status: 200, body: Array(body.utf8)))
            }
            let token = request.headers.first { $0.name == "authorization" }?.value ?? ""
            return .response(HTTPResponse(status: refused.contains(token) ? 401 : 200))
        }
    }

    private func state(_ bench: EndpointScene) -> Connection? { bench.endpoints.connection(EndpointScene.connection) }

    private func used(_ bench: EndpointScene) -> [String] {
        bench.requests.filter { $0.host == "hooks.example.com" }.compactMap { request in
            request.headers.first { $0.name == "authorization" }?.value
        }
    }

    @Test func aTokenIsFetchedKeptAndRenewed() throws {
        let servers = Servers()
        let bench = EndpointScene(script: servers.reply)
        bench.connect(Self.parameters, .oauth)
        #expect(state(bench)?.state == .authorized && state(bench)?.authorized != nil)
        let request = try #require(bench.requests.first)
        let form = "grant_type=client_credentials&scope=a+b"
        #expect(String(decoding: request.body, as: UTF8.self) == form)
        bench.putRule()
        for _ in 0..<2 { bench.scene.put("shop") }
        #expect(used(bench) == ["Bearer t1", "Bearer t1"])
        // Less than a minute before its end, a token is replaced.
        bench.scene.shard.advance(by: .seconds(3_550))
        bench.scene.put("shop")
        #expect(used(bench).last == "Bearer t2")
    }

    @Test func aTokenOfAMinuteServesSeveralDeliveries() {
        let servers = Servers()
        servers.life = 60
        let bench = EndpointScene(script: servers.reply)
        bench.connect(Self.parameters, .oauth)
        bench.putRule()
        for _ in 0..<3 { bench.scene.put("shop") }
        #expect(used(bench) == ["Bearer t1", "Bearer t1", "Bearer t1"])
        bench.scene.shard.advance(by: .seconds(40))
        bench.scene.put("shop")
        #expect(used(bench).last == "Bearer t2")
    }

    @Test func aTokenOfNoTimeIsKeptUntilItIsRefused() {
        let servers = Servers()
        servers.life = 0
        let bench = EndpointScene(script: servers.reply)
        bench.connect(Self.parameters, .oauth)
        bench.putRule()
        for _ in 0..<2 { bench.scene.put("shop") }
        #expect(used(bench) == ["Bearer t1", "Bearer t1"])
        servers.refused = ["Bearer t1"]
        bench.scene.put("shop")
        #expect(used(bench).last == "Bearer t2" && servers.tokens == 2)
    }

    @Test func aRefusedTokenIsReplacedAtOnce() {
        let servers = Servers()
        servers.refused = ["Bearer t1"]
        let bench = EndpointScene(script: servers.reply)
        bench.connect(Self.parameters, .oauth)
        bench.putRule()
        bench.scene.put("shop")
        #expect(used(bench) == ["Bearer t1", "Bearer t2"])
        let book = bench.scene.book(bench.scene.bus())
        #expect(book.delivered == 1 && book.failedAttempts == 0)
    }

    @Test func noTokenIsInADeadLetter() {
        let servers = Servers()
        let bench = EndpointScene { request in
            guard request.host == "hooks.example.com" else { return servers.reply(request) }
            let said = request.headers.map(\.value).joined(separator: "; ")
            return .response(HTTPResponse(status: 400, body: Array(said.utf8)))
        }
        bench.connect(Self.parameters, .oauth)
        bench.putRule()
        bench.scene.put("shop")
        let message = bench.deadLetters().first?.message ?? ""
        #expect(message.contains("Bearer ***") && !message.contains("t1"))
    }

    @Test func refusedCredentialsDeauthorizeTheConnection() {
        let bench = EndpointScene { request in
            .response(HTTPResponse(status: 401, body: request.body))
        }
        bench.connect(Self.parameters, .oauth)
        #expect(state(bench)?.state == .deauthorized)
        let reason = state(bench)?.stateReason ?? ""
        #expect(reason.contains("401") && !reason.contains("s3cret"))
    }

    /// Only a refusal of the client says that the credentials are wrong.
    @Test func anyOtherAnswerIsFollowedByAnotherAttempt() {
        let answers = [
            HTTPResponse(status: 200, body: Array("<html>".utf8)), HTTPResponse(status: 403),
            HTTPResponse(status: 400, body: Array(#"{"error":"invalid_request"}"#.utf8)), HTTPResponse(status: 404),
            HTTPResponse(status: 500),
        ]
        for answer in answers {
            var isWrong = true
            let servers = Servers()
            let bench = EndpointScene { isWrong ? .response(answer) : servers.reply($0) }
            bench.connect(Self.parameters, .oauth)
            #expect(state(bench)?.state == .authorizing && state(bench)?.stateReason != nil, "\(answer.status)")
            bench.scene.shard.advance(by: .seconds(3_600))
            #expect(state(bench)?.state == .authorizing)
            // Each attempt tries two methods.
            #expect(bench.requests.count < 2 * 25, "\(bench.requests.count) requests in an hour")
            isWrong = false
            bench.scene.shard.advance(by: .seconds(600))
            #expect(state(bench)?.state == .authorized && state(bench)?.stateReason == nil)
        }
    }

    @Test func aWrongAnswerToARenewalChangesNothing() {
        var isWrong = false
        let servers = Servers()
        let bench = EndpointScene { request in
            guard isWrong, request.host == "auth.example.com" else { return servers.reply(request) }
            return .response(HTTPResponse(status: 400))
        }
        bench.connect(Self.parameters, .oauth)
        bench.putRule()
        bench.scene.shard.advance(by: .seconds(3_600))
        isWrong = true
        bench.scene.put("shop")
        #expect(state(bench)?.state == .authorized && used(bench).isEmpty)
        isWrong = false
        bench.scene.shard.advance(by: .seconds(600))
        #expect(used(bench) == ["Bearer t2"])
    }

    @Test func aRefusedConnectionIsTriedAgainLaterAndAfterAnUpdate() {
        var isRefused = true
        let refusal = HTTPResponse(status: 400, body: Array(#"{"error":"invalid_client"}"#.utf8))
        let servers = Servers()
        let bench = EndpointScene { isRefused ? .response(refusal) : servers.reply($0) }
        bench.connect(Self.parameters, .oauth)
        #expect(state(bench)?.state == .deauthorized)
        var change = Endpoints.ConnectionChange()
        change.description = "the client is known now"
        bench.endpoints.updateConnection(EndpointScene.connection, change) { _ in }
        bench.scene.shard.run()
        #expect(state(bench)?.state == .deauthorized && bench.requests.count == 4)
        isRefused = false
        bench.scene.shard.advance(by: .seconds(300))
        #expect(state(bench)?.state == .authorized && bench.requests.count == 5)
        // Without credentials there is nothing to try.
        bench.endpoints.deauthorizeConnection(EndpointScene.connection) { _ in }
        bench.scene.shard.advance(by: .seconds(10_000))
        bench.endpoints.updateConnection(EndpointScene.connection, change) { _ in }
        bench.scene.shard.advance(by: .seconds(10_000))
        #expect(state(bench)?.state == .deauthorized && bench.requests.count == 5)
    }

    @Test func secretsLeaveTheMemoryWithTheirConnection() {
        let ends: [(String, (EndpointScene) -> Void)] = [
            ("deleted", { $0.endpoints.deleteConnection(EndpointScene.connection) { _ in } }),
            ("deauthorized", { $0.endpoints.deauthorizeConnection(EndpointScene.connection) { _ in } }),
            ("moved away", { $0.scene.router.host([RouterScene.b]) }),
        ]
        for (name, end) in ends {
            let bench = EndpointScene(script: Servers().reply)
            bench.connect(Self.parameters, .oauth)
            bench.putRule()
            bench.scene.put("shop")
            #expect(bench.endpoints.credentials.count == 1 && bench.endpoints.tokens.tokens.count == 1)
            // The target has prepared its requests, which contain secret parameters.
            let prepared = { [weak all = bench.endpoints.credentials[EndpointScene.connection]?.requests] in
                all?.byTarget.count
            }
            #expect(prepared() == 1)
            end(bench)
            bench.scene.shard.run()
            #expect(bench.endpoints.credentials.isEmpty && bench.endpoints.tokens.tokens.isEmpty, "\(name)")
            #expect(prepared() == nil, "\(name)")
        }
    }

    @Test func aTokenThatComesAfterTheEndIsNotKept() {
        let servers = Servers()
        let bench = EndpointScene { request in
            guard case .response(let response, _) = servers.reply(request) else { return .silence }
            return .response(response, after: .seconds(1))
        }
        bench.connect(Self.parameters, .oauth)
        bench.endpoints.deleteConnection(EndpointScene.connection) { _ in }
        bench.scene.shard.advance(by: .seconds(2))
        #expect(servers.tokens == 1 && bench.endpoints.tokens.tokens.isEmpty)
    }

    @Test func aServerThatIsDownIsAskedAgain() {
        var isDown = true
        let servers = Servers()
        let bench = EndpointScene { request in
            isDown ? .failure(HTTPClientFailure(.refused, "connection refused")) : servers.reply(request)
        }
        bench.connect(Self.parameters, .oauth)
        #expect(state(bench)?.state == .authorizing)
        isDown = false
        bench.scene.shard.advance(by: .seconds(2))
        #expect(state(bench)?.state == .authorized)
    }

    @Test func nothingSecretIsInTheCatalogOrShown() throws {
        let bench = EndpointScene(script: Servers().reply)
        bench.connect(Self.parameters, .oauth)
        let connection = try #require(state(bench))
        #expect(!JSONValue.object(connection.shown).text.contains("s3cret"))
        #expect(!JSONValue.object(connection.object).text.contains("s3cret"))
        // What an update leaves out stays.
        var change = Endpoints.ConnectionChange()
        change.parameters = EndpointScene.json(#"{"OAuthParameters":{"ClientParameters":{"ClientID":"you"}}}"#)
        bench.endpoints.updateConnection(EndpointScene.connection, change) { _ in }
        bench.scene.shard.run()
        #expect(bench.requests.last?.headers.contains(Self.basic("you:s3cret")) == true)
    }

    private static func basic(_ pair: String) -> HTTPField {
        HTTPField("authorization", "Basic \(Base64.encode(Array(pair.utf8)))")
    }

    /// Every method that a request uses.
    private static func methods(_ request: HTTPClientRequest) -> [ClientAuthentication] {
        let form = String(decoding: request.body, as: UTF8.self)
        var found: [ClientAuthentication] = form.contains("client_id=me&client_secret=a%2Bb") ? [.parameters] : []
        if request.headers.contains(basic("me:a%2Bb")) { found.append(.basic) }
        if request.headers.contains(basic("me:a+b")) { found.append(.unencodedBasic) }
        return found
    }

    @Test(arguments: [ClientAuthentication.basic, .parameters, .unencodedBasic], [200, 400, 401, 403, 500, 502])
    func theMethodOfAServerIsFoundAndRemembered(method: ClientAuthentication, refusal: Int) {
        let servers = Servers()
        let bench = EndpointScene { request in
            let isTaken = request.host != "auth.example.com" || Self.methods(request) == [method]
            return isTaken ? servers.reply(request) : .response(HTTPResponse(status: refusal))
        }
        bench.connect(Self.parameters.replacing("s3cret", with: "a+b"), .oauth)
        #expect(state(bench)?.state == .authorized)
        #expect(bench.requests.first.map(Self.methods) == [.basic])
        let before = bench.requests.count
        bench.putRule()
        bench.scene.shard.advance(by: .seconds(3_600))
        bench.scene.put("shop")
        #expect(used(bench) == ["Bearer t2"] && bench.requests.count == before + 2)
    }

    @Test(arguments: [
        ("invalid_client", "invalid_request", "invalid_client"),
        ("invalid_request", "invalid_client", "invalid_client"),
        ("invalid_client", "invalid_scope", "invalid_scope"), ("invalid_scope", "invalid_client", "invalid_scope"),
    ])
    func theMostSpecificRefusalIsReported(toBasic: String, toForm: String, reported: String) {
        let field = Self.basic("me:s3cret")
        let bench = EndpointScene { request in
            let error = request.headers.contains(field) ? toBasic : toForm
            return ServiceScene.answer(400, #"{"error":"\#(error)","got":"\#(field.value)"}"#)
        }
        bench.connect(Self.parameters, .oauth)
        #expect(state(bench)?.state == (reported == "invalid_client" ? .deauthorized : .authorizing))
        #expect(state(bench)?.stateReason?.contains(#""\#(reported)","got":"Basic ***""#) == true)
    }

    @Test func anOverloadedServerGetsNoSecondMethod() {
        let bench = EndpointScene { _ in .response(HTTPResponse(status: 429)) }
        bench.connect(Self.parameters, .oauth)
        #expect(bench.requests.count == 1)
    }

    @Test func aSecretAmongTheParametersIsTheOnlyMethod() throws {
        let bench = EndpointScene(script: Servers().reply)
        bench.connect(Self.parameters.replacing("scope", with: "client_secret"), .oauth)
        let request = try #require(bench.requests.first)
        #expect(request.body == Array("grant_type=client_credentials&client_id=me&client_secret=a+b".utf8))
        #expect(!request.headers.contains { $0.name == "authorization" })
    }
}
