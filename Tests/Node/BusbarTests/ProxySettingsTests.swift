import SansIO
import Testing
import Transport

@testable import ClientSettings
@testable import NodeSettings

@Suite struct ProxySettingsTests {
    private func parse(_ section: String, _ environment: [String: String] = [:]) throws -> ProxySettings {
        let text = """
            data: /d
            listeners: [{port: 8080}]
            admin: {port: 9090}
            accounts: [{id: "111122223333"}]
            \(section)
            """
        return try ConfigurationFile.parse(text, file: "f", environment: environment).proxy
    }

    @Test(arguments: [
        ("example.com", "example.com", true), (".example.com", "a.EXAMPLE.com.", true),
        ("*.example.com", "a.example.com", true),
        ("example.com", "badexample.com", false), ("example.com:443", "example.com", true),
        ("example.com:80", "example.com", false),
        ("a, 192.0.2.0/24", "192.0.2.7", true), ("2.7", "192.0.2.7", false), ("2001:db8::/32", "2001:db8::1", true),
        ("[2001:db8::1]:443", "2001:db8:0::1", true), ("*", "a", true), ("", "a", false),
        ("", "localhost", true), ("", "127.0.0.2", true), ("", "::1", true),
    ])
    func someServersBypassTheProxy(list: String, host: String, isDirect: Bool) throws {
        let settings = try parse("proxy: {fromEnvironment: true}", ["HTTPS_PROXY": "p:3128", "NO_PROXY": list])
        #expect((settings.forConfiguredServers(NodeEndpoint(host: host, port: 443), true) == nil) == isDirect)
    }

    @Test func variablesCountOnlyOnRequest() throws {
        let variables = ["https_proxy": "http://a%40b:c@[::1]:3128/", "HTTPS_PROXY": "http://other"]
        #expect(try parse("", variables) == ProxySettings())
        let settings = try parse("proxy: {fromEnvironment: true}", variables)
        #expect(settings.secure?.description == "[::1]:3128" && settings.plain == nil)
        #expect(settings.secure?.authorization == "Basic YUBiOmM=" && !"\(settings)".contains("YUBi"))
    }

    @Test(arguments: [
        ("{}", "proxy.url is missing"), ("{url: p, fromEnvironment: true}", "only one of"),
        ("{url: 'https://p'}", "must begin with http://"), ("{url: 'http://p/a.pac'}", "must be a URL like"),
        ("{url: 'http://a:SECRET@p'}", "must not contain credentials"),
        ("{url: p, user: a}", "needs one of passwordFile"),
        ("{url: p, passwordEnvironment: P}", "proxy.user is missing"), ("{url: p, noProxy: ['10.*']}", "not '10.*'"),
        ("{url: p, trustedHosts: ['*']}", "must be domains"),
        ("{url: p, trustedHosts: [192.0.2.7]}", "must be domains"),
        ("{fromEnvironment: true}", "HTTPS_PROXY must begin with http://"),
    ])
    func aMistakeIsNamed(section: String, complaint: String) {
        let error = #expect(throws: ConfigurationFile.Invalid.self) {
            try parse("proxy: \(section)", ["HTTPS_PROXY": "socks5://a:SECRET@p"])
        }
        #expect(error?.description.contains(complaint) == true, "\(error?.problems ?? [])")
        #expect(error?.description.contains("SECRET") == false)
    }

    @Test func noTextPutsALineBreakIntoARequestOrTrustsAnotherDomain() {
        var random = SeededGenerator(seed: 1)
        let pieces = ["http://", "a", ".", "*.", ":", "80", "@", "%0A", "\r\n", "[", "]", "::1", "/", "é"]
        for _ in 0..<3_000 {
            let text = (0..<random.next() % 6).compactMap { _ in pieces.randomElement(using: &random) }.joined()
            #expect(HostPattern(text)?.matches(NodeEndpoint(host: "example.com", port: 80)) != true)
            guard let route = (try? ProxySettings(url: text, source: "it"))?.secure else { continue }
            #expect("\(route)\(route.authorization ?? "")".utf8.allSatisfy { (0x20..<0x7F).contains($0) })
        }
    }
}
