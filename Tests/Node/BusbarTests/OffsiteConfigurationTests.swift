import Foundation
import SansIO
import TestSupport
import Testing

@testable import NodeSettings

struct OffsiteConfigurationTests {
    private let folder: String
    private var file: String { folder + "/hub.yaml" }
    private static let key = "credentials: {id: tester, secretFile: bucket.secret}"

    init() throws {
        folder = try TemporaryFolders.make("busbar-offsite").path
        try DurableFile.write(String(repeating: "0123456789abcdef", count: 4), to: folder + "/root.key")
        try DurableFile.write("a-secret\n", to: folder + "/bucket.secret")
        try DurableFile.write("roots", to: folder + "/bucket.pem")
    }

    @discardableResult
    private func load(_ section: String, more: String = "encryption: {rootKey: {file: root.key}}") throws
        -> NodeConfiguration
    {
        let text = """
            data: /var/data
            listeners: [{port: 0}]
            admin: {port: 0}
            accounts: [{id: "444455556666", keys: [{id: AKIAEXAMPLE, secret: 0123456789abcdef0123}]}]
            offsite: {\(section)}
            \(more)
            """
        try DurableFile.write(text, to: file)
        return try ConfigurationFile.load(file)
    }

    @Test func aDirectoryNeedsOnlyItsURL() throws {
        let settings = try #require(try load("url: 'file:///var/data-copy'").offsite)
        #expect(settings.bucket.url == .directory("/var/data-copy"))
        #expect(settings.retention == .seconds(604_800) && settings.interval == .seconds(2) && settings.standby.isEmpty)
    }

    @Test func readsEveryKeyAndTheProxy() throws {
        let section = """
            url: 's3://backups/hub', endpoint: 'https://Store.example.com:443/', region: eu-1, roots: bucket.pem, \(Self.key),
              retentionDays: 30, intervalSeconds: 1, standby: [Standby.example.com, '2001:db8:0::1']
            """
        let node = try load(
            section,
            more: "encryption: {rootKey: {file: root.key}}\nproxy: {url: 'http://127.0.0.1:3128'}"
        )
        var expected = OffsiteSettings(bucket: BucketSettings(url: .s3(bucket: "backups", prefix: "hub")))
        (expected.bucket.endpoint, expected.bucket.region) = ("https://store.example.com", "eu-1")
        (expected.bucket.roots, expected.bucket.proxy) = (folder + "/bucket.pem", node.proxy)
        expected.bucket.credentials = .init(id: "tester", secret: "a-secret")
        (expected.retention, expected.interval) = (.seconds(30 * 86_400), .seconds(1))
        expected.standby = ["standby.example.com", "2001:db8::1"]
        #expect(node.offsite == expected && node.proxy != ProxySettings())
        #expect(try OffsiteSettings.load(from: file) == expected)
        #expect(!"\(expected)".contains("a-secret"))
    }

    @Test(arguments: [
        ("retentionDays: 7", "offsite.url is missing"),
        ("url: /mnt/backups", "s3://BUCKET/PREFIX or file:///DIRECTORY"),
        ("url: 'file:///var/data/backup'", "outside the data directory"),
        ("url: 'file:///mnt', region: eu-1", "offsite.region is only for an s3:// URL"),
        ("url: 'file:///mnt', retentionDays: 0", "from 1 to 3650"),
        ("url: 'file:///mnt', intervalSecond: 1", "did you mean 'intervalSeconds'"),
        ("url: 'file:///mnt', standby: ['a.example.com:7401']", "without a port"),
        ("url: 'file:///mnt', standby: [a, b, c, d, e, f, g, h, i]", "at most 8"),
        ("url: 's3://backups', region: eu-1", "offsite.credentials is missing"),
        ("url: 's3://backups', \(key)", "offsite.region is missing"),
        ("url: 's3://backups', region: 'a.example.com/', \(key)", "name of a region"),
        ("url: 's3://backups', endpoint: 'https://a.example.com/backups', \(key)", "offsite.endpoint"),
        (
            "url: 's3://backups', endpoint: 'http://127.0.0.1', roots: bucket.pem, \(key)",
            "only for an endpoint with https"
        ),
        ("url: 's3://backups', region: eu-1, credentials: {id: a, secretFile: none}", "cannot be read"),
    ])
    func namesEachMistakeOnce(section: String, problem: String) throws {
        let error = try #require(throws: ConfigurationFile.Invalid.self) { try load(section) }
        #expect(error.problems.count == 1 && error.description.contains(problem), "\(error)")
    }

    @Test func needsARootKey() throws {
        let error = try #require(throws: ConfigurationFile.Invalid.self) { try load("url: 'file:///mnt'", more: "") }
        #expect(error.description.contains("offsite needs encryption.rootKey"))
    }

    @Test(arguments: [("http://store.example.com", true), ("http://127.0.0.1:9000", false)])
    func warnsOfAnEndpointWithoutTLS(endpoint: String, warns: Bool) throws {
        let node = try load("url: 's3://backups', endpoint: '\(endpoint)', \(Self.key)")
        #expect(node.warnings.contains { $0.contains("offsite.endpoint has no TLS") } == warns)
    }

    @Test func theKitAndAJoiningNodeGetItsFiles() throws {
        try load("url: 's3://backups', region: eu-1, roots: bucket.pem, \(Self.key)")
        let expected = Set(["root.key", "bucket.secret", "bucket.pem"].map { "\(folder)/\($0)" })
        let kit = try RecoveryKit(configuration: file, now: Timestamp(milliseconds: 0))
        #expect(Set(kit.files.map(\.path)) == expected)
        #expect(Set(try JoinBundle(file: file, environment: [:]).files.keys) == expected)
    }
}
