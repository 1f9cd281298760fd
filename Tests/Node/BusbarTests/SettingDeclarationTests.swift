import Replication
import Testing

@testable import NodeSettings

@Suite struct SettingDeclarationTests {
    private let names: [String] = SettingDeclaration.all.map(\.name)

    private func unknownKeys(in text: String) throws -> [String] {
        try ConfigurationFile.read(text, file: "/nowhere/node.yaml", environment: [:]).problems.filter(\.isUnknownKey)
            .map(\.path)
    }

    @Test func eachKeyAtTheTopOfTheFileHasOneDeclaration() throws {
        let problems = ConfigurationReader.Problems(folder: FileFolder(of: "/"))
        let root = ConfigurationReader(try ConfigurationFile.root(of: "{}", file: ""), path: "", problems: problems)
        var node = NodeConfiguration()
        for declaration in SettingDeclaration.all {
            declaration.read?(SettingSource(root: root, environment: [:]), &node)
        }
        #expect(Set(root.known).sorted() == names.filter { !$0.contains(".") }.sorted())
        #expect(Set(names).count == names.count)
    }

    @Test func eachDeclarationWithinASectionNamesAKnownKey() throws {
        for name in names where name.contains(".") {
            let keys: [Substring] = name.split(separator: ".")
            let unknown: [String] = try unknownKeys(in: "\(keys[0]): {\(keys[1]): x, mistyped: x}")
            #expect(unknown == ["\(keys[0]).mistyped"], "\(name)")
        }
    }

    @Test func theCopyOfACellHasAReaderForEachSharedSettingAndForNoOther() throws {
        var node = NodeConfiguration()
        node.cluster = .init(trustDomain: "example.com", peers: .init(certificate: "", key: "", roots: ""))
        // `limits` has one reader for the keys of both scopes, and `offsite` is read with its credentials.
        for name in names
        where !name.isWithin("offsite") && !name.hasPrefix("limits.") && !["peers", "endpoints"].contains(name) {
            let problems: [String] = try SharedSettings.apply([SettingKey.entry(of: name): #""x""#], to: &node)
            #expect(problems.contains { $0.contains("is not a known key") } != SharedSettings.covers(name), "\(name)")
        }
    }

    @Test func aKeyFollowsItsClosestDeclaration() {
        #expect(SharedSettings.covers("limits.rulesPerBus") && !SharedSettings.covers("limits.http.idleSeconds"))
        #expect(SharedSettings.covers("peers.whenFull") && !SharedSettings.covers("peers.limits"))
        #expect(SettingDeclaration.of("admin.users[0].name")?.reload == .live)
        #expect(SettingDeclaration.of("admin.tls.key")?.reload == .restart && SettingDeclaration.of("admins") == nil)
    }
}
