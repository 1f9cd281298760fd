import Assembly
import EventModel
import MemoryPorts
import SansIO
import ServiceKit
import Testing

@testable import HTTPTargets

/// A stored secret goes to a new origin only if the caller supplies it again, or may use the connection.
@Suite struct SecretOriginTests {
    private let scene = DenyScene()
    private static let origins = [
        "https://other.example.com/in", "http://hooks.example.com/in", "https://hooks.example.com:444/in",
        "https://hooks.example.com@other.example.com/in", "https://hooks.example.com.example.org/in",
    ]

    private func oauth(_ url: String, _ rest: String = "") -> String {
        "'Name':'o','AuthorizationType':'OAUTH_CLIENT_CREDENTIALS','AuthParameters':"
            + "{'OAuthParameters':{'AuthorizationEndpoint':'\(url)','HttpMethod':'POST'\(rest)}}"
    }

    private func client(_ secret: String) -> String { ",'ClientParameters':{'ClientID':'i','ClientSecret':\(secret)}" }

    @Test(arguments: origins) func aNewOriginOfADestinationNeedsTheConnection(url: String) {
        let update = { (url: String) in
            scene.error("events:UpdateApiDestination", "'Name':'d','InvocationEndpoint':'\(url)'")
        }
        scene.deny("'Action':'*','Resource':'\(scene.arn("events", "connection/*"))'")
        #expect(update(url).contains("explicit deny"))
        #expect(update("https://HOOKS.example.com:443/new") == "")
        scene.deny(nil)
        #expect(update(url) == "")
    }

    @Test func aConcurrentChangeBringsNoOtherConnectionAlong() {
        let other =
            scene.root("events:CreateConnection", "'Name':'x',\(DenyScene.apiKey)")["ConnectionArn"]?.string ?? ""
        scene.deny("'Action':'*','Resource':'\(other)'")
        scene.begin("events:UpdateApiDestination", "'Name':'d','ConnectionArn':'\(other)'", asRoot: true) { _ in }
        let update = "'Name':'d','InvocationEndpoint':'\(Self.origins[0])'"
        #expect(scene.error("events:UpdateApiDestination", update).contains("Another change came first"))
        #expect(scene.error("events:UpdateApiDestination", update).contains("explicit deny"))
    }

    @Test(arguments: origins, ConnectionParameters.lists)
    func aNewAuthorizationEndpointNeedsTheSecretsAgain(url: String, list: String) {
        let parameter = { (rest: String) in ",'OAuthHttpParameters':{'\(list)':[{'Key':'k'\(rest)}]}" }
        let stored = client("'stored'") + parameter(",'Value':'stored','IsValueSecret':true")
        scene.root("events:CreateConnection", oauth("https://hooks.example.com/token", stored))
        #expect(scene.error("events:UpdateConnection", oauth("https://hooks.example.com/v2")) == "")
        scene.client.sent = []
        let new = client("'new'")
        for rest in ["", client("null"), new, new + parameter(""), new + parameter(",'IsValueSecret':false")] {
            #expect(scene.error("events:UpdateConnection", oauth(url, rest)).contains("must supply"), "\(rest)")
        }
        #expect(scene.client.sent.isEmpty)
        #expect(scene.error("events:UpdateConnection", oauth(url, new + parameter(",'Value':'new'"))) == "")
        for request in scene.client.sent.map(\.request) {
            #expect(
                !"\(request.target) \(request.headers) \(String(decoding: request.body, as: UTF8.self))".contains(
                    "stored"
                )
            )
        }
    }

    @Test func connectionsOfTheSameNameShareNoToken() throws {
        scene.client.script = { request in
            .response(
                HTTPResponse(status: 200, body: Array(#"{"access_token":"\#(request.host)"}"#.utf8)),
                after: .seconds(1)
            )
        }
        let key = ResourceKey(.connection, region: scene.region, account: scene.api.accounts[0], name: "o")
        let endpoints = scene.parts.outbound.endpoints
        var tokens: [String?] = []
        let ask = { (connection: Connection) in
            endpoints.tokens.token(of: key, connection) { tokens.append(try? $0.get().value) }
        }
        scene.root("events:CreateConnection", oauth("https://old.example.com", client("'1'")))
        let old = try #require(endpoints.connection(key))
        ask(old)
        scene.root("events:DeleteConnection", "'Name':'o'")
        scene.root("events:CreateConnection", oauth("https://new.example.com", client("'2'")))
        ask(try #require(endpoints.connection(key)))
        scene.api.shard.advance(by: .seconds(2))
        ask(old)
        scene.api.shard.advance(by: .seconds(2))
        #expect(tokens == ["Bearer old.example.com", "Bearer new.example.com", nil])
    }
}
