import EventModel
import SansIO
import Synchronization
import Testing

@testable import ClientCredentials
@testable import ClientSettings
@testable import NodeSettings

@Suite struct ClientCredentialsTests {
    private static let key = "aws_access_key_id = K\naws_secret_access_key = S\n"
    private static let own = CredentialSource.key(ClientKey(id: "K", secret: "S"))

    /// The results are those of Python's `shlex.split`, which raises an error for the empty ones.
    @Test(
        arguments: [
            (#"p "" x ''"#, ["p", "", "x", ""]), (#"p a""b "c d"'e'"#, ["p", "ab", "c de"]),
            ("p\ta\n b", ["p", "a", "b"]),
            (#"p a\ b \" \x"#, ["p", "a b", "\"", "x"]), (#"p "\"\\\$" '\'"#, ["p", #""\\$"#, #"\"#]),
            ("p a\u{A0}b\u{C}c #d", ["p", "a\u{A0}b\u{C}c", "#d"]), ("p '\u{301}a b'", ["p", "\u{301}a b"]),
            (#"p a\"#, []), (#"p "a"#, []),
        ] as [(String, [String])]
    )
    func aProcessIsSplitAsBotocoreDoes(text: String, words: [String]) { #expect(ProfileFile.words(text) == words) }

    @Test func aProcessKeepsEmptyArgumentsButNeedsAProgram() throws {
        #expect(try settings(#"credential_process = p "" x"#).source == .process(["p", "", "x"]))
        #expect(throws: (any Error).self) { try settings(#"credential_process = "" x"#).source }
    }

    private func settings(_ config: String, _ variables: [String: String] = [:]) throws -> AWSSettings {
        try AWSSettings(.init(region: "r", endpoint: "http://node"), environment: variables) {
            $0.hasSuffix("/config") ? "[default]\n" + config : nil
        }
    }

    @Test func profilesFormChains() throws {
        let chain =
            "role_arn = a\nexternal_id = e\nsource_profile = b\n[profile b]\nrole_arn = b\nweb_identity_token_file = f"
        #expect(
            try settings(chain).source
                == .role(.init(arn: "a", externalID: "e"), source: .webIdentity(.init(arn: "b"), tokenFile: "f"))
        )
        #expect(
            try settings("role_arn = a\nsource_profile = default\n" + Self.key).source
                == .role(.init(arn: "a"), source: Self.own)
        )
        #expect(try settings("credential_process = 'a b' c").source == .process(["a b", "c"]))
    }

    @Test func theKeyOfAProfileGoesBeforeInjectedVariables() throws {
        let variables = ["AWS_ROLE_ARN": "a", "AWS_WEB_IDENTITY_TOKEN_FILE": "f"]
        #expect(try settings("", variables).source == .webIdentity(.init(arn: "a"), tokenFile: "f"))
        #expect(try settings(Self.key, variables).source == Self.own)
    }

    @Test(arguments: [
        ("source_profile = default", "loop"), ("source_profile = x", "no credentials"),
        ("mfa_serial = m", "not supported"),
        ("credential_source = EcsContainer", "not supported"), ("duration_seconds = 1h", "needs a number"),
    ])
    func aWrongRoleProfileIsExplained(line: String, complaint: String) {
        let failure = #expect(throws: AWSSettings.Missing.self) { try settings("role_arn = a\n" + line) }
        #expect(failure?.description.contains(complaint) == true)
    }

    @Test(arguments: [
        ("exit 3", "status 3"), ("echo SECRET", "must print JSON"), ("exec yes", "bytes of output"),
        (#"echo '{"Version":1,"AccessKeyId":"K","SecretAccessKey":"SECRET","Expiration":5}'"#, "a time with its zone"),
    ])
    func aFailedProcessIsExplainedWithoutItsOutput(script: String, complaint: String) {
        let failure = #expect(throws: CredentialFailure.self) {
            try CredentialProcess(title: "credential_process").run(["sh", "-c", script])
        }
        #expect(failure?.description.contains(complaint) == true && failure?.description.contains("SECRET") == false)
    }

    /// boto3 reads each of these as the same instant, except that it refuses the form of Go, with `CET`.
    @Test(arguments: [
        "2030-01-02T03:04:00Z", "2030-01-02T03:04:00+0000", "2030-01-02T05:04:00.000000+02", "2030-01-01T21:34-05:30",
        "20300102T030400Z", "2030-01-02 03:04:00 UTC", "2030-01-02T03:04:00UTC", "2030-01-02 04:04:00 +0100 CET",
        "2030/01/02 03:04:00,0 GMT", "Wed, 02 Jan 2030 03:04:00 GMT", "2 January 2030 04:04:00 +0100",
        "Wed Jan  2 03:04:00 UTC 2030", "Wed Jan 02 2030 03:04:00 GMT+0000 (UTC)",
    ])
    func anExpirationHasManyForms(text: String) throws {
        let key = try #require(FetchedKey { $0 == "Expiration" ? text : "K" })
        #expect(key.expiresAt == Timestamp(milliseconds: 1_893_553_440_000))
    }

    @Test(arguments: [
        "", "2030-01-02T03:04:00", "2030-02-30T03:04:00Z", "2 Foo 2030 03:04:00 GMT", "2030-01-02 03:04 GMT+2",
    ])
    func anExpirationMustBeOneInstant(text: String) { #expect(Timestamp(expiration: text) == nil) }

    @Test func aSessionIsRenewedAtHalfTimeAndOutlastsAnOutage() throws {
        let node = Mutex((now: Timestamp.zero, status: 200))
        let settings = try settings("role_arn = a\nsource_profile = default\n" + Self.key)
        let credentials = RenewingCredentials(settings, now: { node.withLock { $0.now } }, warn: { _ in }) { _ in
            let (now, status) = node.withLock { $0 }
            let end = CivilTime(now + .seconds(1_000)).iso8601
            let text =
                "<C><AccessKeyId>\(now.seconds)</AccessKeyId><SecretAccessKey>s</SecretAccessKey><Expiration>\(end)</Expiration></C>"
            return HTTPResponse(status: status, body: Array(text.utf8))
        }
        func key(at seconds: Int, status: Int = 200) -> String? {
            node.withLock { $0 = (.zero + .seconds(seconds), status) }
            credentials.renewIfDue()
            return try? credentials.current.get().id
        }
        #expect([key(at: 0), key(at: 499), key(at: 500)] == ["0", "0", "500"])
        #expect([key(at: 1_499, status: 503), key(at: 1_500), key(at: 1_510)] == ["500", nil, "1510"])
        credentials.noteRefusal()
        #expect([key(at: 1_511), key(at: 1_520)] == ["1510", "1520"])
    }
}
