import EventModel
import Foundation
import SansIO
import TestSupport
import Testing

@testable import NodeRuntime
@testable import NodeSettings

/// The section `services` of the configuration, and the requests that are signed with it.
@Suite struct ServiceConfigurationTests {
    private let text = """
        data: /d
        listeners: [{port: 8080}]
        admin: {port: 9090}
        accounts: [{id: "111122223333"}]
        services:
          - account: "123456789012"
            services: [sns, states]
            endpoint: https://{service}.{region}.amazonaws.com
            regions: [eu-west-1]
            key: {id: AKIAEXAMPLE, secretEnvironment: SECRET, sessionTokenEnvironment: TOKEN}
            usedBy: ["111122223333"]
        """

    private func parse(_ text: String) throws -> NodeConfiguration {
        let environment = ["SECRET": "a secret key", "TOKEN": "a token"]
        return try ConfigurationFile.parse(text, file: "f", environment: environment)
    }

    @Test func anEntryIsReadWithoutShowingItsSecrets() throws {
        let service = try #require(try parse(text).services.first)
        #expect(service.services == ["sns", "states"] && service.regions == ["eu-west-1"])
        #expect(service.usedBy.map(\.description) == ["111122223333"])
        #expect(service.credentials.secret == "a secret key" && service.credentials.sessionToken == "a token")
        #expect(!"\(service)".contains("secret") && !"\(service)".contains("token"))
    }

    @Test(arguments: [
        ("[sns, states]", "[sns, state]", "services[0].services must be some of"),
        ("[sns, states]", "[sns, state]", "not 'state'; did you mean 'states'?"),
        ("[sns, states]", "[]", "services[0].services is missing"),
        (#"account: "123456789012""#, "account: 12", "services[0].account must be an account's twelve digits"),
        ("https://{service}.{region}", "ftp://x", "services[0].endpoint must be a URL like"),
        ("{region}", "{zone}", "services[0].endpoint must be a URL like"),
        ("https://", "https://user:PASSWORD@", "http://127.0.0.1:5000, without a user name"),
        ("regions: [eu-west-1]", "regions: [Europe]", "services[0].regions must be names in lower case"),
        (#"usedBy: ["111122223333"]"#, "usedBy: [me]", "services[0].usedBy must be accounts"),
        ("secretEnvironment: SECRET, ", "", "services[0].key needs secretFile or secretEnvironment"),
        ("secretEnvironment: SECRET", "secretEnvironment: NONE", "names a variable that is not set: NONE"),
        ("secretEnvironment: SECRET", "secretFile: /none/at/all", "names a file that cannot be read: /none/at/all"),
        ("secretEnvironment: SECRET", "secret: abc", "services[0].key.secret is not a known key"),
    ])
    func aMistakeIsNamed(part: String, mistake: String, complaint: String) throws {
        let changed = text.replacing(part, with: mistake)
        #expect(changed != text)
        let error = #expect(throws: ConfigurationFile.Invalid.self) { try parse(changed) }
        #expect(error?.problems.contains { $0.contains(complaint) } == true, "\(error?.problems ?? [])")
        #expect(error?.problems.contains { $0.contains("PASSWORD") } == false)
    }

    @Test func requestsAreSignedForTheServiceAndItsRegion() throws {
        let credentials = NodeConfiguration.Service.Credentials(id: "AKIA", secret: "s", sessionToken: "t")
        let signer = RequestSigner(credentials)
        let headers = [HTTPField("content-type", "text/plain")]
        let url = "http://127.0.0.1:5000/"
        var request = try #require(HTTPClientRequest(method: "POST", url: url, headers: headers, body: [1]))
        signer.sign(&request, service: "sns", region: "eu-west-1", at: Timestamp(milliseconds: 1_700_000_000_000))
        let names = request.headers.map(\.name)
        #expect(names == ["content-type", "x-amz-date", "x-amz-security-token", "authorization"])
        let authorization = request.headers.last?.value ?? ""
        let scope = "AWS4-HMAC-SHA256 Credential=AKIA/20231114/eu-west-1/sns/aws4_request, "
        let signed = "SignedHeaders=content-type;host;x-amz-date;x-amz-security-token, Signature="
        #expect(authorization.hasPrefix(scope + signed))
        #expect(signer.secrets == ["s", "t"])
    }

    /// Temporary credentials expire, and whoever renews them replaces the file.
    @Test func renewedCredentialsAreReadFromTheirFile() throws {
        let path = try TemporaryFolders.make("busbar-credentials").appendingPathComponent("credentials").path
        func write(_ id: String, _ more: String = "") throws {
            let text = "[other]\naws_access_key_id = X\n[aws]\naws_access_key_id = \(id)\n\(more)"
            try text.write(toFile: path, atomically: true, encoding: .utf8)
        }
        let key = "{id: AKIAEXAMPLE, secretEnvironment: SECRET, sessionTokenEnvironment: TOKEN}"
        let file = text.replacing(key, with: "{credentialsFile: \"\(path)\", profile: aws}")
        try write("ASIA1")
        let error = #expect(throws: ConfigurationFile.Invalid.self) { try parse(file) }
        #expect(error?.problems.count == 1 && error?.problems[0].contains("in the section [aws] of") == true)

        try write("ASIA1", "aws_secret_access_key = one\naws_session_token = t1\n")
        let signer = RequestSigner(try #require(try parse(file).services.first).credentials)
        func sign() throws -> String {
            var request = try #require(HTTPClientRequest(method: "POST", url: "http://127.0.0.1:5000/"))
            signer.sign(&request, service: "sns", region: "eu-west-1", at: Timestamp(milliseconds: 1_700_000_000_000))
            let token = request.headers.first { $0.name == "x-amz-security-token" }?.value ?? "none"
            let scope = request.headers.last?.value.split(separator: "/").first ?? ""
            return "\(scope) \(token)"
        }
        #expect(try sign() == "AWS4-HMAC-SHA256 Credential=ASIA1 t1")
        // A file that is incomplete changes nothing.
        try write("ASIA2")
        signer.file?.look()
        #expect(try sign() == "AWS4-HMAC-SHA256 Credential=ASIA1 t1")
        try write("ASIA2", "aws_secret_access_key = two\naws_session_token = t2\n")
        signer.file?.look()
        #expect(try sign() == "AWS4-HMAC-SHA256 Credential=ASIA2 t2")
        #expect(signer.secrets == ["two", "t2", "one", "t1"])
    }
}
