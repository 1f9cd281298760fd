import AccessPolicy
import Explain
import Foundation
import Router
import TestSupport
import Testing

@testable import NodeSettings
@testable import TextFiles

/// Files as people save and copy them: each is read, or refused with the cause in one line.
@Suite struct SavedInputTests {
    private static let node = """
        data: data
        listeners:
          - host: 127.0.0.1
            port: 42300
        admin:
          port: 42301
        accounts:
          - id: "111122223333"
            keys:
              - {id: AKIAEXAMPLEACCOUNTA0, secret: averylongsecretvalue0001}

        """

    /// A node that other nodes know, with the certificate of the tests.
    private static let peer = """
        cell: central
        node: central-1
        data: data
        trustDomain: busbar.local
        listeners: [{port: 42320}]
        admin: {port: 42321}
        peers:
          port: 42322
          certificate: cluster/central-1.pem
          key: cluster/central-1.key
          roots: cluster/ca.pem
        gossip:
          port: 42323
          keyRing: gossip.keys
        accounts:
          - id: "444455556666"
            keys: [{id: AKIAEXAMPLEORDERS000, secret: averylongsecretvalue0001}]

        """

    /// The files of the tests are beside the configuration file.
    private static func problems(_ text: String, in folder: String? = nil) -> [String] {
        do {
            let file = folder.map { "\($0)/node.yaml" } ?? TestNodeFiles.shared.path("node.yaml")
            _ = try ConfigurationFile.parse(text, file: file, environment: ["SECRET": "averylongsecretvalue0001\n"])
            return []
        } catch {
            return (error as? ConfigurationFile.Invalid)?.problems ?? ["\(error)"]
        }
    }

    @Test(
        arguments: [
            (node, "", "", nil),
            (peer, "", "", nil),
            (node, "port: 42300", "port: \"42300\"", nil),
            (node, "\n", "\r\n", nil),
            (node, "secret: averylongsecretvalue0001", "secretEnvironment: SECRET", nil),
            (
                node, "data: data\n", "maximumHops: 8\nmaximumHops: 9\ndata: data\n",
                "line 2: maximumHops stands twice (first on line 1)"
            ),
            (
                peer, "port: 42322\n", "port: 42322\n  advertiseHost: 10.0.1.5:8122\n",
                "line 9: peers.advertiseHost must be without a port: write 10.0.1.5 here, and advertisePort: 8122 beside it"
            ),
            (
                node, "host: 127.0.0.1", "host: 127.0.0.1:42300",
                "line 3: listeners[0].host must be without a port: write 127.0.0.1 here, and port: 42300 beside it"
            ),
            (
                node, "111122223333", "1111-2222-3333",
                "line 8: accounts[0].id must be an account's twelve digits, in quotes: \"111122223333\""
            ),
            (
                peer, "trustDomain: busbar.local", "trustDomain: Busbar.Local",
                "line 4: trustDomain must be a domain name in lower case: busbar.local"
            ),
            (
                node, "port: 42300", "port: 042300",
                "line 4: listeners[0].port must be written without the zero at its beginning: 42300"
            ),
            (
                node, "data: data", "data: data\nstopTimeoutSeconds: 1:30",
                "line 2: stopTimeoutSeconds must be written without a colon, as one number such as 90"
            ),
            (
                node, "port: 42301", "port:42301",
                "line 6: admin must be a mapping of keys to values; a blank belongs after the colon"
            ),
            (node, "host: 127.0.0.1", "host:127.0.0.1", "it is not YAML: line 3 needs a blank after its colon"),
            (
                node, "  port: 42301", "\tport: 42301",
                "it is not YAML: line 6 has a tab where YAML needs spaces: indent with spaces"
            ),
        ] as [(String, String, String, String?)]
    )
    func anInputIsReadOrItsCauseIsNamed(text: String, part: String, saved: String, problem: String?) {
        let changed = part.isEmpty ? text : text.replacing(part, with: saved)
        #expect(Self.problems(changed) == (problem.map { [$0] } ?? []))
    }

    @Test(arguments: ["1" + String(repeating: ":00", count: 11), "999999999999999999:00:00"])
    func aNumberInBase60ThatOverflowsIsRefused(number: String) {
        let problems = Self.problems(Self.node + "\nstopTimeoutSeconds: \(number)")
        #expect(problems.count == 1 && problems.allSatisfy { $0.contains("stopTimeoutSeconds must be") })
    }

    @Test func aMissingCertificateMakesNoOtherKeyUnknown() {
        let text = Self.peer.replacing("central-1.pem", with: "missing.pem")
            .replacing("port: 42322", with: "port: 42322\n  accountEventsPerSecond: 100")
        let file = TestNodeFiles.shared.path("cluster/missing.pem")
        let problem = "line 10: peers.certificate names a file that cannot be read: \(file): No such file or directory"
        #expect(Self.problems(text) == [problem])
    }

    /// A user without a boundary may do more, and a listener without TLS tells everybody.
    @Test(arguments: [
        "users: [{name: alice, boundary: }]", "users:", "users: [{name: }]", "users: [{name: a, tags: {t: }}]",
    ])
    func aKeyWithoutAValueIsRefused(entry: String) {
        let found = Self.problems(Self.node + "    \(entry)\n")
        #expect(found.count == 1 && found[0].hasPrefix("line 11: accounts[0].users"), "\(found)")
        #expect(Self.problems(Self.node.replacing("port: 42300", with: "port: 42300\n    tls:")).count == 1)
        #expect(Self.problems(Self.node + "    users: []\n    quotas: {}\n") == [])
    }

    @Test(
        arguments: [
            ([0xEF, 0xBB, 0xBF] + Array("a: 1\r\nb: 2\r\n".utf8), "a: 1\nb: 2\n"),
            (Array("a\rb".utf8), "a\nb"),
            (
                Array("x\n# Z".utf8) + [0xFC] + Array("rich\n".utf8),
                "it is not text in UTF-8, or in UTF-16 with a byte-order mark: save it as UTF-8"
            ),
            ([0xFF, 0xFE, 0x61, 0x00], "a"),
            ([0xFE, 0xFF, 0x00, 0x61, 0x00, 0x0A], "a\n"),
        ] as [([UInt8], String)]
    )
    func aTextIsDecodedOrItsEncodingIsNamed(bytes: [UInt8], expected: String) {
        do {
            #expect(try TextFile.text(bytes) == expected)
        } catch {
            #expect("\(error)" == expected)
        }
    }

    /// A missing secret is not taken for a secret, and a wrong encoding is named.
    @Test func theCauseOfAnUnreadableSecretIsNamed() throws {
        let folder = try TemporaryFolders.make("busbar-secrets").path
        let text = Self.node.replacing("secret: averylongsecretvalue0001", with: "secretFile: orders-service.secret")
        let place = "line 10: accounts[0].keys[0].secretFile names a file that cannot be read: "
        #expect(Self.problems(text, in: folder) == [place + "No such file or directory; a path belongs here"])
        let file = "\(folder)/orders-service.secret"
        try Data([0x61, 0xFC]).write(to: URL(fileURLWithPath: file))
        let cause = "it is not text in UTF-8, or in UTF-16 with a byte-order mark: save it as UTF-8"
        #expect(Self.problems(text, in: folder) == [place + "\(file): \(cause)"])
    }

    @Test func onlyTheFirstUnknownKeysAreNamed() {
        let found = Self.problems(Self.node + (0..<1_000).map { "key\($0): 1\n" }.joined())
        #expect(
            found.count == 101 && found.last == "line 111: the file has 900 further unknown keys",
            "\(found.suffix(1))"
        )
    }

    @Test func aMisspeltActionIsWarnedOf() throws {
        let folder = try TemporaryFolders.make("busbar-policies").path
        let text = #"{"Statement": {"Effect": "Deny", "Action": "events:PutEvent", "Resource": "*"}}"#
        try Data("\u{FEFF}\(text)\r\n".utf8).write(to: URL(fileURLWithPath: "\(folder)/deny.json"))
        let users = "    users: [{name: alice, policies: [{file: deny.json}]}]\n"
        let file = "\(folder)/node.yaml"
        // After deploy/run, the working directory has a folder `data`, of which another warning would tell.
        let node = Self.node.replacing("data: data", with: "data: \(folder)/data")
        let reading = try ConfigurationFile.read(node + users, file: file, environment: [:])
        #expect(reading.problems == [])
        let vocabulary = PolicyVocabulary(actions: ["events:PutEvents": []], globalKeys: [], identityClaims: [])
        let warnings = reading.configuration.allWarnings(with: vocabulary)
        #expect(warnings.count == 1 && warnings[0].hasPrefix("line 11: accounts[0].users[0].policies[0].file "))
        #expect(warnings.first?.hasSuffix("there is no action events:PutEvent; did you mean events:PutEvents?") == true)
    }

    /// A policy for every resource allows anything, also what is no resource.
    @Test func aQuestionIsAboutAnARN() {
        #expect(AccessQuestion.fault(inResource: "payments") != nil)
        #expect(AccessQuestion.fault(inResource: "arn:aws:sqs:us-east-1:111122223333:q\n") != nil)
        #expect(AccessQuestion.fault(inResource: "arn:aws:sqs:us-east-1:111122223333:q") == nil)
        #expect(AccessQuestion.fault(inResource: "*") == nil)
    }

    @Test func aPipeAndWindowsLineEndsDoForAKeyRing() throws {
        let folder = try TemporaryFolders.make("busbar-saved").path
        let key = String(repeating: "0f", count: 32)
        #expect(mkfifo("\(folder)/pipe", 0o600) == 0)
        let writer = Thread {
            FileHandle(forWritingAtPath: "\(folder)/pipe")?.write(Data("\u{FEFF}\(key)\r\n".utf8))
        }
        writer.start()
        #expect(try GossipKeyRing.load("\(folder)/pipe").text == key + "\n")
        #expect(try GossipKeyRing("# saved\r\n\(key)\r\n").text == key + "\n")
    }

    /// The path of a socket, or of a pipe of another user, cannot be opened, but what the process has open can be read.
    @Test func whatTheProcessHasOpenIsRead() throws {
        var sockets: [Int32] = [-1, -1]
        let status = socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0, &sockets)
        try #require(status == 0)
        defer { close(sockets[0]) }
        #expect(write(sockets[1], "a: 1\r\n", 6) == 6)
        close(sockets[1])
        #expect(try TextFile.read("/dev/fd/\(sockets[0])") == "a: 1\n")
    }

    /// Relative paths start in the folder of the file, and in the working directory where something is there already.
    @Test func relativePathsStartBesideTheFile() throws {
        let folder = try TemporaryFolders.make("busbar-folder").path
        try FileManager.default.createDirectory(atPath: "\(folder)/work/old", withIntermediateDirectories: true)
        let places = FileFolder(of: "\(folder)/node.yaml", working: "\(folder)/work")
        #expect(places.path("new") == "\(folder)/new")
        #expect(places.path("./new/ca.pem") == "\(folder)/new/ca.pem")
        #expect(places.path("old") == "\(folder)/work/old")
        #expect(places.path("/etc/x") == "/etc/x")
        #expect(places.paths("new") == ["\(folder)/new"] && places.paths("old") == ["\(folder)/work/old"])
        // A node must not take another store than at its last start.
        try FileManager.default.createDirectory(atPath: "\(folder)/old", withIntermediateDirectories: true)
        #expect(places.paths("old") == ["\(folder)/old", "\(folder)/work/old"])
        #expect(FileFolder(of: "node.yaml", working: "/work").path("data") == "/work/data")
        #expect(FileFolder(of: "conf/node.yaml", working: "/work").path("data") == "/work/conf/data")
        #expect(FileFolder(of: "/dev/stdin", working: "/work").path("data") == "/work/data")
    }
}
