import Assembly
import Authorization
import EventModel
import IAM
import IdentityAPI
import MemoryNode
import MemoryPorts
import SansIO
import Sessions
import Testing

/// The node's part in signing in to the console. A scenario does the same in a browser, with a real provider.
@Suite struct SignInTests {
    private final class Provider: WebIdentityPort {
        static let url = "https://login.example.com"
        static let nonce = "nonce-of-16-bytes"
        static let verifier = String(repeating: "v", count: 43)
        lazy var scene = DenyScene { $0.issuers = self }
        var discovery = "'authorization_endpoint':'\(url)/auth','token_endpoint':'\(url)/token'"
        var claims = "'sub':'u1','email':'ada@example.com','groups':['shop','all'],'aud':'console','nonce':'\(nonce)'"
        var issuer = url
        var refusal: HTTPResponse?
        var isDown = false
        var isGenuine = true
        var requests: [HTTPClientRequest] = []

        init(hasSecret: Bool = false) {
            var settings = IssuerSettings(url: Self.url)
            settings.console = ConsoleClient(id: "console")
            settings.console?.secretFile = hasSecret ? "/secret" : nil
            scene.parts.webIdentities.issuers = [settings]
        }

        private func json(_ text: String) -> [UInt8] { SignInTests.json(text) }

        var token: String {
            let payload = "{'iss':'\(issuer)','exp':\(scene.api.shard.now.seconds + 300),\(claims)}"
            let text = ["{'alg':'ES256'}", payload, "s"].map { Base64.encode(json($0)) }.joined(separator: ".")
            return text.replacing("=", with: "").replacing("+", with: "-").replacing("/", with: "_")
        }

        func fetch(
            _ request: HTTPClientRequest,
            settings: IssuerSettings?,
            permit: NetworkPermit?,
            completion: @escaping (Result<HTTPResponse, HTTPClientFailure>) -> Void
        ) {
            requests.append(request)
            let body =
                switch request.target {
                case "/keys": "{'keys':[{'kty':'EC','crv':'P-256','x':'AQ','y':'AQ'}]}"
                case "/token": "{'id_token':'\(token)'}"
                default: "{'issuer':'\(Self.url)','jwks_uri':'\(Self.url)/keys',\(discovery)}"
                }
            let response = (request.target == "/token" ? refusal : nil) ?? HTTPResponse(status: 200, body: json(body))
            let failure = isDown ? HTTPClientFailure(.handshake, "10.0.0.7 is down") : nil
            scene.api.shard.post { completion(failure.map { .failure($0) } ?? .success(response)) }
        }

        func readSecret(in file: String, completion: @escaping (Result<String, any Error>) -> Void) {
            completion(.success("s&t"))
        }

        func isSigned(_ token: WebToken, with key: WebKey) -> Bool { isGenuine }

        func post(_ body: String, to target: String = "/console/sign-in") -> APIScene.Answer {
            var request = scene.api.plain("", body)
            request.target = target
            request.headers = [
                HTTPField("content-type", target == "/" ? "application/x-www-form-urlencoded" : "application/json")
            ]
            return scene.api.call(request, waiting: .milliseconds(10))
        }

        func redeem() -> APIScene.Answer {
            let fields = "'verifier':'\(Self.verifier)','nonce':'\(Self.nonce)','redirectUri':'https://b/console/'"
            return post(String(decoding: json("{'code':'c 1',\(fields)}"), as: UTF8.self))
        }

        var offered: [String]? { redeem().body["teams"]?.array?.compactMap { $0.object?["name"]?.string } }

        func assume(_ team: String) -> String {
            let role = "arn:aws:iam::\(DenyScene.account):role/busbar-teams/\(team)"
            let fields = "RoleArn=\(role)&RoleSessionName=somebody-else&WebIdentityToken=\(token)"
            return post("Action=AssumeRoleWithWebIdentity&Version=2011-06-15&\(fields)", to: "/").text
        }

        /// Returns the refusal.
        @discardableResult
        func put(_ name: String, groups: [String] = [], subjects: [String] = [], client: String = "console") -> String?
        {
            var team = Team(name: name, provider: "login.example.com", clientID: client)
            (team.groups, team.subjects) = (groups, subjects)
            var refusal: String? = "no response"
            scene.parts.iam.put(team, in: scene.api.accounts[0]) { result in
                if case .failure(let error) = result { refusal = error.message } else { refusal = nil }
            }
            scene.api.shard.advance(by: .seconds(1))
            if refusal == nil { #expect(scene.parts.iam.teams(of: scene.api.accounts[0]).contains(team)) }
            return refusal
        }
    }

    private static func json(_ text: String) -> [UInt8] { Array(text.replacing("'", with: "\"").utf8) }

    @Test func theMenuAndTheTrustPoliciesAgree() {
        let provider = Provider()
        provider.put("shop", groups: ["x", "shop"])
        provider.put("ada", groups: ["x"], subjects: ["u1"])
        provider.put("billing", groups: ["Shop", "sho"], subjects: ["ada@example.com"])
        provider.put("former", groups: ["shop"], client: "other")
        #expect(provider.offered == ["ada", "shop"])
        let allowed = ["ada", "billing", "former", "shop"].filter { provider.assume($0).contains("<SessionToken>") }
        #expect(allowed == ["ada", "shop"])
        provider.claims = "'sub':'u2','aud':'console','nonce':'\(Provider.nonce)'"
        #expect(provider.offered == [] && provider.assume("shop").contains("AccessDenied"))
    }

    @Test(arguments: [
        ("'email':'ada@example.com'", "ada@example.com"), ("'email':'ada@example.com','email_verified':false", "a-1"),
        ("'email':'é d@x','email_verified':'true'", "---d@x"), ("'name':'Ada'", "a-1"),
    ])
    func theTokenNamesTheSession(claims: String, name: String) {
        let provider = Provider()
        provider.put("shop", subjects: ["a|1"])
        provider.claims = "'sub':'a|1','aud':'console',\(claims)"
        #expect(provider.assume("shop").contains("assumed-role/shop/\(name)<"))
    }

    @Test func onlyTheOperatorSaysWhoIsInATeam() {
        let provider = Provider()
        let refusals = [
            provider.put("open"), provider.put("open", groups: ["*"]), provider.put("open", groups: ["${aws:userid}"]),
            provider.put("a/b", groups: ["g"]), provider.put("admin", groups: ["g"]),
        ]
        #expect(!refusals.contains(nil) && provider.put("shop", groups: ["shop"]) == nil)
        let principal = #"{\'Federated\':\'arn:aws:iam::\#(DenyScene.account):oidc-provider/login.example.com\'}"#
        let trust =
            #"'{\'Version\':\'2012-10-17\',\'Statement\':[{\'Effect\':\'Allow\',\'Action\':\'sts:*\',\'Principal\':\#(principal)}]}'"#
        let scene = provider.scene
        scene.root("iam:CreateRole", "'RoleName':'own','AssumeRolePolicyDocument':\(trust)")
        let errors = [
            scene.error("iam:CreateRole", "'RoleName':'x','Path':'/busbar-teams/','AssumeRolePolicyDocument':\(trust)"),
            scene.error("iam:UpdateAssumeRolePolicy", "'RoleName':'shop','PolicyDocument':\(trust)"),
        ]
        #expect(errors.allSatisfy { $0.contains("Only the operator") }, "\(errors)")
        scene.root("iam:AttachRolePolicy", "'RoleName':'shop','PolicyArn':'arn:aws:iam::aws:policy/ReadOnlyAccess'")
        #expect(provider.offered == ["shop"])
        scene.parts.iam.removeTeam(named: "shop", in: scene.api.accounts[0]) { _ in }
        scene.api.shard.advance(by: .seconds(1))
        #expect(provider.offered == [] && provider.assume("shop").contains("AccessDenied"))
    }

    @Test(
        arguments: [
            (false, "", "&client_id=console", nil), (true, "", "", "Basic Y29uc29sZTpzJTI2dA=="),
            (true, "'client_secret_post'", "&client_id=console&client_secret=s%26t", nil),
        ] as [(Bool, String, String, String?)]
    )
    func theNodeExchangesTheCode(hasSecret: Bool, methods: String, credentials: String, header: String?) throws {
        let provider = Provider(hasSecret: hasSecret)
        provider.discovery += ",'token_endpoint_auth_methods_supported':[\(methods)]"
        let answer = provider.redeem()
        let request = try #require(provider.requests.first { $0.target == "/token" })
        let form = "grant_type=authorization_code&code=c%201&redirect_uri=https%3A%2F%2Fb%2Fconsole%2F&code_verifier="
        #expect(String(decoding: request.body, as: UTF8.self) == form + Provider.verifier + credentials)
        #expect(request.headers.first { $0.name == "authorization" }?.value == header)
        #expect(answer.body["person"] == "ada@example.com" && answer.body["isComplete"] == true)
    }

    @Test(arguments: [("'other'", false), ("['other','third']", false), ("['other','console']", true)])
    func theConsoleMustBeAnAudience(audience: String, isValid: Bool) {
        let provider = Provider()
        provider.put("shop", groups: ["shop"])
        provider.claims.replace("'aud':'console'", with: "'aud':\(audience),'azp':'console'")
        #expect(provider.offered == (isValid ? ["shop"] : nil))
        #expect(provider.assume("shop").contains(isValid ? "assumed-role/shop/" : "Incorrect token audience"))
    }

    @Test func aWrongResponseGivesNoToken() {
        let cases: [(String, (Provider) -> Void)] = [
            ("another sign-in", { $0.claims.replace(Provider.nonce, with: "other") }),
            ("another sign-in", { $0.claims = "'sub':'u1','aud':'console'" }),
            ("audience", { $0.claims.replace("console", with: "other") }),
            ("another issuer", { $0.issuer = "https://other.example.com" }), ("signature", { $0.isGenuine = false }),
            (
                "used or too old",
                { $0.refusal = HTTPResponse(status: 400, body: Self.json("{'error':'invalid_grant'}")) }
            ),
            ("client ID or secret", { $0.refusal = HTTPResponse(status: 401, body: []) }),
            ("no ID token", { $0.refusal = HTTPResponse(status: 200, body: []) }),
            ("https URL", { $0.discovery.replace("https", with: "http") }), ("cannot be used", { $0.isDown = true }),
        ]
        for (text, spoil) in cases {
            let provider = Provider()
            spoil(provider)
            let answer = provider.redeem()
            #expect(answer.message?.contains(text) == true && answer.body["token"] == nil, "\(answer.text)")
        }
        #expect(Provider().post(#"{"code":"c"}"#).status == 400)
    }

    @Test func theEntranceTellsOfAnOutageAndSparesTheProvider() {
        let provider = Provider()
        provider.discovery += ",'scopes_supported':['groups']"
        let entrance = provider.post("").body
        #expect(
            entrance["url"] == .string("\(Provider.url)/auth") && entrance["scope"] == "openid email profile groups"
        )
        provider.isDown = true
        #expect(provider.post("").body == entrance && provider.requests.count == 1)
        provider.scene.api.shard.advance(by: .seconds(5))
        let outage = provider.post("")
        #expect(outage.body["fault"] != nil && outage.body["url"] == nil && !outage.text.contains("10.0.0.7"))
        provider.scene.parts.webIdentities.issuers = []
        #expect(provider.post("").text == "{}" && provider.redeem().status == 400)
    }
}
