import AccessPolicy
import Authorization
import EventModel
import Foundation
import Testing

@testable import NodeSettings

@Suite struct IdentityFileTests {
    private let path = FileManager.default.temporaryDirectory.appendingPathComponent("busbar-\(UUID().uuidString).json")
        .path
    private let alice = "arn:aws:iam::111122223333:user/ops/alice"
    private let allow = #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}"#

    private func user(_ policies: [String] = []) -> IdentityFile.Principal {
        .init(kind: "user", name: "alice", path: "/ops/", tags: ["b": "2", "a": "1"], policies: policies, keys: [])
    }

    private func withFile(_ body: () throws -> Void) rethrows {
        defer { for file in [path, path + ".lock"] { try? FileManager.default.removeItem(atPath: file) } }
        try body()
    }

    private func account() throws -> AccountID { try #require(AccountID("111122223333")) }

    /// Gives the file to somebody else, who shares it with a group. Only root may do that; anybody else keeps it.
    private func giveAway() throws -> (owner: Int, group: Int) {
        let owner = geteuid() == 0 ? 12_345 : Int(geteuid())
        let group = geteuid() == 0 ? 23_456 : Int(getegid())
        try FileManager.default.setAttributes(
            [.ownerAccountID: owner, .groupOwnerAccountID: group, .posixPermissions: 0o640],
            ofItemAtPath: path
        )
        return (owner, group)
    }

    @Test func aBoundaryWithoutAPolicyIsRefused() throws {
        func text(_ boundary: String) -> Data {
            let user = #"{"kind":"user","name":"a","path":"/","tags":{},"policies":[],"keys":[]\#(boundary)}"#
            return Data(#"{"version":1,"accounts":[{"id":"111122223333","keys":[],"principals":[\#(user)]}]}"#.utf8)
        }
        #expect(try IdentityFile.decode(text(""), "f").accounts.first?.principals.first?.boundary == nil)
        #expect(
            try IdentityFile.decode(text(#","boundary":"{}""#), "f").accounts.first?.principals.first?.boundary == "{}"
        )
        let error = #expect(throws: IdentityFile.Failure.self) {
            try IdentityFile.decode(text(#","boundary":null"#), "f")
        }
        #expect(error?.description.contains("boundary: there is no policy") == true)
        let misspelt = #expect(throws: IdentityFile.Failure.self) {
            try IdentityFile.decode(text(#","boundry":"{}""#), "f")
        }
        #expect(misspelt?.description.hasSuffix(": boundry is not a known key") == true)
    }

    @Test func theLineOfATextThatIsNotJSONIsNamed() {
        let error = #expect(throws: IdentityFile.Failure.self) {
            try IdentityFile.decode(Data("{\"version\":1,\n\"accounts\":[}\n".utf8), "f")
        }
        #expect(error?.description.hasPrefix("f is not an identity file: ") == true)
        #expect(error?.description.contains(" in line 2: check the commas") == true)
    }

    @Test func aFileIsMadeEditedAndReadBack() throws {
        try withFile {
            let account = try account()
            let sealing = try SealingKey(hexadecimal: SealingKey.generate())
            let made = try IdentityFile.makeKey(
                of: IdentityFile.Subject("111122223333").account,
                sealing: sealing,
                now: "2026-01-01T00:00:00Z"
            )
            try IdentityFile.edit(path) { file in
                file.putAccount(account, organization: .init(id: "o-1", paths: ["o-1/r/"]))
                try file.put(user([allow]), in: account)
                try file.add(made.key, to: IdentityFile.Subject(alice))
            }
            let mode = try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int
            #expect(mode == 0o600)
            #expect(!(try String(contentsOfFile: path, encoding: .utf8)).contains(made.secret))
            var problems: [String] = []
            let accounts = try IdentityFile.load(path).accounts(sealing: sealing, problems: &problems)
            #expect(problems.isEmpty)
            let principal = try #require(accounts.first?.principals.first)
            #expect(principal.keys.first?.secret == made.secret)
            #expect(principal.declaration.arn(in: account) == alice)
            #expect(principal.declaration.tags == [Tag(key: "a", value: "1"), Tag(key: "b", value: "2")])
            #expect(principal.declaration.policies == [allow], "byte for byte")
            #expect(accounts.first?.organizationID == "o-1")
        }
    }

    @Test func aMisspeltActionIsWarnedOf() throws {
        try withFile {
            let account = try account()
            let deny =
                #"{"Version":"2012-10-17","Statement":{"Effect":"Deny","Action":"events:PutEvent","Resource":"*"}}"#
            try IdentityFile.edit(path) { file in
                file.putAccount(account, organization: nil)
                try file.put(user([allow, deny]), in: account)
            }
            var configuration = NodeConfiguration()
            configuration.identities = .init(file: path)
            try configuration.addIdentities(environment: [:])
            let words = "policy 2: statement 1: there is no action events:PutEvent; did you mean events:PutEvents?"
            let vocabulary = PolicyVocabulary(actions: ["events:PutEvents": []], globalKeys: [], identityClaims: [])
            #expect(configuration.allWarnings(with: vocabulary) == ["\(path): \(alice): \(words)"])
        }
    }

    @Test func anUnreadableValueIsRefusedWhenPutButLoadsFromTheFile() throws {
        let deny = #"{"Statement":{"Effect":"Deny","Action":"*","Resource":"*","Condition":{"Bool":{"k:k":"yes"}}}}"#
        try withFile {
            let account = try account()
            try IdentityFile.edit(path) { file in
                file.putAccount(account, organization: nil)
                let error = #expect(throws: (any Error).self) { try file.put(user([deny]), in: account) }
                #expect(error.map { "\($0)".contains(#"cannot read "yes""#) } == true)
                file.accounts[0].principals = [user([deny])]
            }
            try IdentityFile.check(user([deny]))
            var configuration = NodeConfiguration()
            configuration.identities = .init(file: path)
            try configuration.addIdentities(environment: [:])
            #expect(configuration.allWarnings(with: PolicyVocabulary()).map { $0.hasSuffix("always holds") } == [true])
        }
    }

    /// A node must still read the file when root has changed it.
    @Test func ownerAndModeOutliveAChange() throws {
        try withFile {
            let account = try account()
            try IdentityFile.edit(path) { $0.putAccount(account, organization: nil) }
            let (owner, group) = try giveAway()
            let files = FileManager.default
            try IdentityFile.edit(path) { try $0.put(user(), in: account) }
            let attributes = try files.attributesOfItem(atPath: path)
            #expect(attributes[.posixPermissions] as? Int == 0o640)
            #expect(attributes[.ownerAccountID] as? Int == owner)
            #expect(attributes[.groupOwnerAccountID] as? Int == group)
            #expect(try files.attributesOfItem(atPath: path + ".lock")[.ownerAccountID] as? Int == owner)
        }
    }

    /// The node's user may write to the directory, and must get nothing of root's by that.
    @Test func plantedLinksAreNotFollowed() throws {
        try withFile {
            let account = try account()
            let files = FileManager.default
            let victim = path + ".victim"
            defer { try? files.removeItem(atPath: victim) }
            try Data("secret".utf8).write(to: URL(fileURLWithPath: victim))
            let before = try files.attributesOfItem(atPath: victim)[.ownerAccountID] as? Int
            try IdentityFile.edit(path) { $0.putAccount(account, organization: nil) }
            _ = try giveAway()

            try files.createSymbolicLink(atPath: "\(path).\(getpid()).new", withDestinationPath: victim)
            try IdentityFile.edit(path) { try $0.put(user(), in: account) }
            #expect(try IdentityFile.load(path).accounts.first?.principals.count == 1)

            try files.removeItem(atPath: path + ".lock")
            try files.createSymbolicLink(atPath: path + ".lock", withDestinationPath: victim)
            #expect(throws: IdentityFile.Failure.self) {
                try IdentityFile.edit(path) { try $0.remove(IdentityFile.Subject(alice)) }
            }

            try files.removeItem(atPath: path + ".lock")
            try files.linkItem(atPath: victim, toPath: path + ".lock")
            #expect(throws: IdentityFile.Failure.self) {
                try IdentityFile.edit(path) { try $0.remove(IdentityFile.Subject(alice)) }
            }
            #expect(try String(contentsOfFile: victim, encoding: .utf8) == "secret")
            #expect(try files.attributesOfItem(atPath: victim)[.ownerAccountID] as? Int == before)

            // As when the other name is gone again by the time that the links are counted.
            try files.removeItem(atPath: victim)
            #expect(throws: IdentityFile.Failure.self) {
                try IdentityFile.edit(path) { try $0.remove(IdentityFile.Subject(alice)) }
            }
            #expect(try files.attributesOfItem(atPath: path + ".lock")[.ownerAccountID] as? Int == before)
        }
    }

    /// A node must be able to read the key that root has made for its file.
    @Test func aNewSealingKeyBelongsToTheFilesOwnerAlone() throws {
        try withFile {
            let account = try account()
            let key = path + ".key"
            defer { try? FileManager.default.removeItem(atPath: key) }
            try IdentityFile.makeSealingKey(key, for: path)
            _ = try SealingKey(file: key, variable: nil, environment: [:])
            #expect(throws: IdentityFile.Failure.self, "one that is there stays") {
                try IdentityFile.makeSealingKey(key, for: path)
            }
            try FileManager.default.removeItem(atPath: key)

            try IdentityFile.edit(path) { $0.putAccount(account, organization: nil) }
            let (owner, group) = try giveAway()
            try IdentityFile.makeSealingKey(key, for: path)
            let attributes = try FileManager.default.attributesOfItem(atPath: key)
            #expect(attributes[.ownerAccountID] as? Int == owner)
            #expect(attributes[.groupOwnerAccountID] as? Int == group)
            #expect(attributes[.posixPermissions] as? Int == 0o600)
        }
    }

    @Test func twoKeysRotateAndAThirdIsRefused() throws {
        let sealing = try SealingKey(hexadecimal: SealingKey.generate())
        var file = IdentityFile()
        file.putAccount(try account(), organization: nil)
        try file.put(user(), in: account())
        let subject = try IdentityFile.Subject(alice)
        let keys = try (0..<3).map { _ in
            try IdentityFile.makeKey(of: IdentityFile.Subject("111122223333").account, sealing: sealing, now: "").key
        }
        try file.add(keys[0], to: subject)
        try file.add(keys[1], to: subject)
        #expect(throws: IdentityFile.Failure.self) { try file.add(keys[2], to: subject) }
        var problems: [String] = []
        #expect(file.accounts(sealing: sealing, problems: &problems)[0].principals[0].keys.count == 2)
        try file.changeKey(keys[0].id) { key in
            var key = key
            key.active = false
            return key
        }
        let left = file.accounts(sealing: sealing, problems: &problems)[0].principals[0].keys
        #expect(left.map(\.id) == [keys[1].id], "an inactive key signs nothing")
        try file.changeKey(keys[0].id) { _ in nil }
        try file.add(keys[2], to: subject)
        try file.put(user([allow]), in: account())
        #expect(
            file.accounts[0].principals[0].keys.map(\.id) == [keys[1].id, keys[2].id],
            "keys outlive a replacement"
        )
        #expect(throws: IdentityFile.Failure.self) { try file.changeKey("AKIANONE") { _ in nil } }
        _ = file.accounts(sealing: nil, problems: &problems)
        #expect(problems.count == 2, "without the sealing key nothing opens")
    }

    @Test func nonsenseIsRefusedAndTheFileStays() throws {
        try withFile {
            let account = try account()
            try IdentityFile.edit(path) { $0.putAccount(account, organization: nil) }
            let before = try IdentityFile.load(path)
            #expect(throws: IdentityFile.Failure.self) {
                try IdentityFile.edit(path) { try $0.put(user(["{}"]), in: account) }
            }
            var trusted = user()
            trusted.trust = "{}"
            #expect(throws: IdentityFile.Failure.self) {
                try IdentityFile.edit(path) { [trusted] in try $0.put(trusted, in: account) }
            }
            #expect(throws: IdentityFile.Failure.self) {
                try IdentityFile.edit(path) { try $0.remove(IdentityFile.Subject(alice)) }
            }
            #expect(try IdentityFile.load(path) == before)
            try IdentityFile.edit(path) { try $0.put(user(), in: account) }
            for (path, name) in [("/", user().name.uppercased()), ("/elsewhere/", user().name)] {
                var alike = user()
                alike.path = path
                alike.name = name
                #expect(throws: IdentityFile.Failure.self, "\(path)\(name)") {
                    try IdentityFile.edit(self.path) { [alike] in try $0.put(alike, in: account) }
                }
            }
            for text in ["", "12", "arn:aws:iam::111122223333:group/x", "arn:aws:iam::111122223333:user/"] {
                #expect(throws: IdentityFile.Failure.self, "\(text)") { try IdentityFile.Subject(text) }
            }
            try Data(#"{"version":2,"accounts":[]}"#.utf8).write(to: URL(fileURLWithPath: path))
            #expect(throws: IdentityFile.Failure.self) { try IdentityFile.load(path) }
        }
    }

    @Test func usersAndRolesStandInTheConfigurationToo() throws {
        let trust =
            #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Principal":{"Service":"events.amazonaws.com"},"#
            + #""Action":"sts:AssumeRole"}}"#
        let text = """
            data: /d
            listeners: [{port: 1}]
            admin: {port: 2}
            accounts:
              - id: "111122223333"
                organization: {id: o-1, paths: [o-1/r/]}
                users:
                  - name: alice
                    path: /ops/
                    tags: {team: blue}
                    policies: [{document: '\(allow)'}]
                    keys: [{id: AKIAALICE, secret: 0123456789abcdef}]
                roles:
                  - name: forward
                    trust: {document: '\(trust)'}
            """
        let configuration = try ConfigurationFile.parse(text, file: "f", environment: [:])
        let account = try #require(configuration.accounts.first)
        #expect(account.organizationPaths == ["o-1/r/"])
        #expect(account.principals.map(\.declaration.kind) == [.user, .role])
        #expect(account.principals[0].keys.map(\.id) == ["AKIAALICE"])
        #expect(account.principals[1].declaration.trustPolicy == trust)
        func problems(_ text: String) -> [String] {
            do {
                _ = try ConfigurationFile.parse(text, file: "f", environment: [:])
                return []
            } catch {
                return (error as? ConfigurationFile.Invalid)?.problems ?? ["\(error)"]
            }
        }
        #expect(problems(text.replacing(allow, with: "{}")).first?.contains("is not a valid policy") == true)
        #expect(problems(text.replacing("name: alice", with: "name: a b")).first?.contains("is not valid") == true)
        let twice = text.replacing("    roles:", with: "      - name: ALICE\n    roles:")
        let complaint = "line 13: accounts gives account 111122223333 the user ALICE twice (first on line 8)"
        #expect(problems(twice) == [complaint])
        #expect(problems(text.replacing("trust: {", with: "trust: {file: x, ")).first?.contains("exactly one") == true)
    }
}
