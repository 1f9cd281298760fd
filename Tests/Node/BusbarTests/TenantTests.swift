import AdminAPI
import EventModel
import Foundation
import NodeSupport
import TestSupport
import Testing

@testable import NodeSettings
@testable import busbar

/// `busbar tenant`: the files that it changes and what it prints.
@Suite struct TenantTests {
    private let folder: URL
    private static let files = TestNodeFiles.shared

    init() throws {
        folder = try TemporaryFolders.make("busbar-tenants")
    }

    private func account(_ text: String = "222233334444") throws -> AccountID { try #require(AccountID(text)) }

    private func path(_ name: String) -> String { folder.appendingPathComponent(name).path }

    private var identities: String {
        "identities: {file: \(path("identities.json")), sealingKeyFile: \(path("identities.key"))}\n"
    }

    /// Writes a configuration and reads it.
    private func open(_ more: String, _ environment: [String: String] = [:]) throws -> TenantFiles {
        let text = """
            cell: dev
            node: dev-1
            data: \(folder.path)
            listeners: [{port: 8080}]
            admin: {port: 9090}

            """
        try Data((text + more).utf8).write(to: folder.appendingPathComponent("main.yaml"))
        return try TenantFiles(path("main.yaml"), environment: environment)
    }

    private static func peers(_ certificate: String) -> String {
        """
        trustDomain: busbar.local
        peers: {port: 0, certificate: "\(files.path("\(certificate).pem"))", key: "\(files.path("\(certificate).key"))", \
        roots: "\(files.path("ca.pem"))"}

        """
    }

    private func failure(_ body: () throws -> Void) -> String {
        do {
            try body()
            return ""
        } catch {
            return "\(error)"
        }
    }

    @Test func aTenantIsAddedWithItsKey() throws {
        let files = try open(identities + Self.peers("node"))
        let organization = IdentityFile.Organization(id: "o-1", paths: ["o-1/r-1/"])
        let key = try files.add([.init(account: account(), name: "shop")], organization: organization)[0]
        var problems: [String] = []
        let accounts = try files.book().file.accounts(sealing: files.sealingKey(), problems: &problems)
        let tenant = try #require(accounts.first)
        #expect(accounts.count == 1 && problems.isEmpty)
        #expect(tenant.keys.map(\.id) == [key.id] && tenant.keys.map(\.secret) == [key.secret])
        #expect(tenant.organizationID == "o-1" && tenant.organizationPaths == ["o-1/r-1/"])
        #expect(
            try FileManager.default.attributesOfItem(atPath: path("identities.key"))[.posixPermissions] as? Int == 0o600
        )
        #expect(try files.book().nameMissing(for: "o-1", of: account()) == "o-1.organization.busbar.local")
        let again = failure { _ = try files.add([.init(account: account(), name: nil)], organization: nil) }
        #expect(again.contains("account 222233334444 exists already"), "\(again)")
        #expect(try files.tenants().map(\.name) == ["shop"])
    }

    /// People start the node of the package before it has an account.
    @Test func aNodeNeedsNoIdentityFile() throws {
        _ = try open(identities)
        #expect(try ConfigurationFile.load(path("main.yaml")).accounts.isEmpty)
    }

    @Test func anAccountThatTheCertificateDoesNotCoverChangesNothing() throws {
        let files = try open(identities + Self.peers("narrow"))
        let text = failure { _ = try files.add([.init(account: account(), name: nil)], organization: nil) }
        #expect(
            text.contains("222233334444.account.busbar.local") && text.contains("*.account.busbar.local"),
            "\(text)"
        )
        #expect(!FileManager.default.fileExists(atPath: path("identities.json")))
        _ = try files.add([.init(account: account("999900001111"), name: nil)], organization: nil)
        #expect(try files.tenants().map(\.account.description) == ["999900001111"])
    }

    @Test func whatIsMissingInTheConfigurationIsSaid() throws {
        let own = "accounts: [{id: \"111122223333\", keys: [{id: AKIAOWN, secretEnvironment: KEY}]}]\n"
        let variables = ["KEY": "0123456789abcdef"]
        let text = failure { _ = try open(own, variables) }
        #expect(text.contains("identities: {file: \(path("identities.json"))"), "\(text)")
        #expect(failure { _ = try open(own + identities) }.contains("names a variable that is not set: KEY"))
        // systemd gives the node the variables of this file.
        try Data("# for the node\nKEY=\"0123456789abcdef\"\n".utf8).write(to: folder.appendingPathComponent("main.env"))
        let files = try open(own + identities)
        let declared = failure {
            _ = try files.add([.init(account: account("111122223333"), name: nil)], organization: nil)
        }
        #expect(declared == "account 111122223333 exists already", "\(declared)")
        _ = failure { _ = try open(own) }
        #expect(try ConfigurationFile.check(path("main.yaml")).problems == [])
        #expect(failure { _ = try TenantFiles("/none.yaml") }.contains("--config names"))
    }

    @Test func tenantsOfBothFilesAreListedAndRemoved() throws {
        let own = "accounts: [{id: \"111122223333\", keys: [{id: AKIAOWN, secret: 0123456789abcdef}]}]\n"
        let files = try open(own + identities)
        _ = try files.add([.init(account: account(), name: "shop")], organization: .init(id: "o-1", paths: []))
        #expect(
            TenantCommand.table(try files.tenants(), .init(hosted: ["111122223333"])) == [
                "ACCOUNT       NAME  ORGANIZATION  KEYS  USERS  ROLES  NODE",
                "111122223333  -     -             1     0      0      hosted",
                "222233334444  shop  o-1           1     0      0      not hosted",
            ]
        )
        #expect(failure { _ = try files.book().removable(account("333344445555")) }.contains("there is no tenant"))
        let tenant = try files.book().removable(account())
        let view = try AccountView(json: ["buses": 2, "rules": 1, "queues": 0])
        let warning = TenantCommand.warning(tenant, view)
        #expect(warning.first == "This removes account 222233334444 (shop) from the node:")
        #expect(warning.contains { $0.hasPrefix("- 1 access key, 0 users and 0 roles are deleted.") }, "\(warning)")
        #expect(warning.contains { $0.hasPrefix("- 2 buses, 1 rule and 0 queues stay in the store") }, "\(warning)")
        _ = try files.apply(TenantChange(account(), .remove))
        #expect(try files.tenants().map(\.account.description) == ["111122223333"])
    }

    /// A node does not start with an access key that two accounts have.
    @Test func anAccountOfAnotherCellBringsNoKeyThatIsHereAlready() throws {
        let files = try open(identities)
        let key = try files.add([.init(account: account(), name: nil)], organization: nil)[0]
        let text = String(decoding: try files.book().exported(account()), as: UTF8.self)
        let copy = text.replacing("222233334444", with: "333344445555")
        let refusal = failure { try files.edit { try $0.take(Array(copy.utf8), of: account("333344445555")) } }
        #expect(refusal.contains("has the access key \(key.id) too"), "\(refusal)")
        #expect(try files.tenants().map(\.account.description) == ["222233334444"])
        try files.edit {
            try $0.take(Array(copy.replacing(key.id, with: "AKIAOTHER").utf8), of: account("333344445555"))
        }
        try files.edit { try $0.take(Array(text.utf8), of: account()) }
        #expect(try files.tenants().count == 2)
    }

    @Test func theOnlyAccountStays() throws {
        let files = try open(identities)
        _ = try files.add([.init(account: account(), name: nil)], organization: nil)
        #expect(failure { _ = try files.book().removable(account()) }.contains("the only account"))
    }

    @Test func theOnlyConfigurationOfAFolderIsFound() throws {
        func found(_ given: String? = nil, _ environment: [String: String] = [:]) throws -> String {
            try TenantFiles.path(given, environment: environment, folder: folder.path)
        }
        #expect(failure { _ = try found() }.contains("contains no configuration file"))
        for name in ["main.yaml", "ca.pem"] { try Data().write(to: folder.appendingPathComponent(name)) }
        #expect(try found() == path("main.yaml"))
        try Data().write(to: folder.appendingPathComponent("other.yaml"))
        #expect(failure { _ = try found() }.contains("contains main.yaml and other.yaml"))
        #expect(try found(nil, ["BUSBAR_CONFIG": "/x.yaml"]) == "/x.yaml")
        #expect(try found("/y.yaml", ["BUSBAR_CONFIG": "/x.yaml"]) == "/y.yaml")
    }

    @Test func theEndpointIsWhereClientsReachTheFirstListener() throws {
        func endpoint(_ listener: String) throws -> String? {
            let text = "data: /d\nadmin: {port: 1}\naccounts: [{id: \"111122223333\"}]\nlisteners: [\(listener)]"
            let configuration = try ConfigurationFile.parse(text, file: "f", environment: [:])
            return configuration.clientEndpoint
        }
        let tls = "tls: {certificate: \"\(Self.files.path("node.pem"))\", key: \"\(Self.files.path("node.key"))\"}"
        #expect(try endpoint("{port: 8080}") == "http://127.0.0.1:8080")
        #expect(try endpoint("{host: \"::1\", port: 80}") == "http://[::1]")
        #expect(try endpoint("{port: 0}") == nil)
        #expect(try endpoint("{host: 0.0.0.0, port: 443, \(tls)}") == "https://localhost")
        #expect(try endpoint("{host: 0.0.0.0, port: 8443, plainHTTP: true}")?.contains("0.0.0.0") == false)
    }

    @Test func theAdminAddressIsTheOneInTheConfiguration() throws {
        func address(_ listener: String) throws -> String? {
            let text = "data: /d\nadmin: \(listener)\naccounts: [{id: \"111122223333\"}]\nlisteners: [{port: 1}]"
            return TenantNodeOptions.address(
                of: try ConfigurationFile.read(text, file: "f", environment: [:]).configuration
            )
        }
        #expect(try address("{port: 9090}") == "http://127.0.0.1:9090")
        #expect(try address("{host: 0.0.0.0, port: 9090}") == "http://127.0.0.1:9090")
        #expect(try address("{host: \"::\", port: 9090}") == "http://[::1]:9090")
        #expect(try address("{port: 0}") == nil)
    }

    @Test func whatIsHandedOverContainsAProfileAndACommand() throws {
        let access = TenantAccess(
            account: try account(),
            profile: "shop",
            endpoint: "https://events.example.com",
            region: "eu-west-1",
            keyID: "AKIA1",
            secret: "s3cret"
        )
        let profile = ["[profile shop]", "endpoint_url = https://events.example.com", "region = eu-west-1"]
        let keys = ["aws_access_key_id = AKIA1", "aws_secret_access_key = s3cret"]
        let retries = ["retry_mode = standard", "max_attempts = 10"]
        #expect(access.lines.filter { !$0.isEmpty && !$0.hasPrefix("#") } == profile + keys + retries)
        #expect(access.lines.last == "#   aws --endpoint-url \(access.endpoint) --profile shop events list-event-buses")
        #expect(access.json["secretAccessKey"]?.string == "s3cret")
    }
}
