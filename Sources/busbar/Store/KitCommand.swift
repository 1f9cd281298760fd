import AdminAPI
import ArgumentParser
import Backups
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import SansIO
import TLS

struct KitCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "kit",
        abstract: "Write, inspect or replace a recovery kit: the secret that opens the backups of a cell.",
        subcommands: [Write.self, Show.self, List.self, Replace.self, Rehearsed.self, Restore.self]
    )

    static func advice(for file: String) -> String {
        "Move \(file) off this machine, and keep it apart from the backups. It has the keys in plaintext, and "
            + "backups are useless without it."
    }

    /// Writes the files of a kit, for a machine with `address` if that is given.
    static func install(_ kit: inout RecoveryKit, at address: String?, replacing: Bool, alone: Bool) throws {
        var isCertified = true
        if let address {
            isCertified = try kit.move(to: address, now: .system)
            // A certificate for another address would stay in the data directory.
            if FileManager.default.contents(atPath: kit.configuration.path) != kit.configuration.content {
                try requireNoData(of: kit)
            }
        }
        for line in try kit.install(replacing: replacing, founds: alone) { print(line) }
        try kit.record()
        guard let address, !isCertified else { return }
        StandardStreams.say("The kit has no node CA. If a listener has TLS, its certificate may not name \(address).")
    }

    /// A new kit with the present files of a node. `from` is an earlier kit with the key of the root CA.
    static func collect(_ config: String, authorityFrom from: String?) throws -> RecoveryKit {
        var kit: RecoveryKit = try RecoveryKit(configuration: config, now: .system)
        kit.secret = try .make()
        guard let from else { return kit }
        guard let authority = try RecoveryKit(file: from).authority else {
            throw RecoveryKit.Failure("\(from) has no root CA")
        }
        let texts = kit.files.lazy.map { String(decoding: $0.content, as: UTF8.self) }
        guard texts.contains(where: { $0.contains(authority.certificate) }) else {
            throw RecoveryKit.Failure("this node does not trust the root CA in \(from)")
        }
        kit.authority = authority
        return kit
    }

    private static func requireNoData(of kit: RecoveryKit) throws {
        guard (try? FileManager.default.contentsOfDirectory(atPath: kit.data))?.isEmpty == false else { return }
        throw RecoveryKit.Failure("Nothing was written, because \(kit.data) is not empty; move it away")
    }

    struct Write: ScopedCommand {
        static let scope: CommandScope = .group
        static let needsAllCells: Bool = true
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Write a further kit for the node on this machine, and its cell.",
            discussion: scope.help(
                "The cell seals its present files to the kit in every backup, so it needs no renewal. The node may be stopped."
            )
        )

        @Argument(help: "The new file.")
        var file: String

        @Option(help: "An earlier kit, from which the new one takes the key of the root CA.")
        var from: String?

        @Option(help: "The node's configuration file; by default BUSBAR_CONFIG, or the only one in /etc/busbar.")
        var config: String?

        var node: NodeFile {
            get { NodeFile(config: config) }
            set { config = newValue.config }
        }

        func run() throws {
            let kit: RecoveryKit = try write(of: TenantFiles.path(config))
            offer(kit, to: KitHolder(cell: kit.cell, file: kit.configuration.path))
        }

        func run(in group: LocalGroup) async throws {
            let holders: [KitHolder] = try KitHolder.all(in: group)
            let kit: RecoveryKit = try write(of: holders[0].file)
            for holder in holders { offer(kit, to: holder) }
            print("It opens the backups of \(group.names.joined(separator: ", ")).")
        }

        private func write(of path: String) throws -> RecoveryKit {
            let kit: RecoveryKit = try KitCommand.collect(path, authorityFrom: from)
            try kit.write(to: file)
            print("Wrote the kit of \(kit.cell)/\(kit.node), with \(kit.files.count + 1) files.")
            print(KitCommand.advice(for: file))
            if from == nil { print("It has no key of a root CA: if an earlier kit has one, keep that too.") }
            return kit
        }

        private func offer(_ kit: RecoveryKit, to holder: KitHolder) {
            do {
                try holder.record(kit)
            } catch {
                StandardStreams.say("Warning: the node cannot learn of this kit by itself, because \(error)")
            }
            do { try register(kit, with: holder) } catch {
                let advice: String = "The node tries by itself; `busbar kit list` shows the result."
                StandardStreams.say("Warning: the cell does not know this kit yet: \(error). \(advice)")
            }
        }

        private func register(_ kit: RecoveryKit, with holder: KitHolder) throws {
            guard let secret: KitSecret = kit.secret, try LocalNode(file: holder.file).url != nil,
                case let client = try holder.client(nil), client.isListening
            else { return print("The node registers the kit with its cell when it runs.") }
            try KitCommand.send(secret.recipient, of: holder.cell, to: client, replacing: false)
            for line in try KitCommand.awaitPending(at: client, within: .seconds(10)) {
                StandardStreams.say("Note: the cell is still \(line)")
            }
        }
    }

    struct Show: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Verify a kit, and list its files."
        )

        @Argument(help: "The kit.")
        var file: String

        @Flag(help: "Print only the certificate and the private key of the root CA, as PEM text.")
        var authority: Bool = false

        @Flag(help: "Print the result as a JSON object.")
        var json: Bool = false

        func run() throws {
            let kit = try RecoveryKit(file: file)
            if authority {
                guard let root = kit.authority else { throw RecoveryKit.Failure("\(file) has no root CA") }
                let lines: [String] = (root.certificate + root.key).split(separator: "\n").map(String.init)
                let pair: JSONObject = ["certificate": .string(root.certificate), "key": .string(root.key)]
                return CommandOutput.show(pair, as: lines, isJSON: json)
            }
            let root = kit.authority == nil ? "without" : "with"
            let title = "The kit of \(kit.cell)/\(kit.node), written at \(kit.written), \(root) the key of the root CA:"
            let paths: [String] = ([kit.configuration] + kit.files).map(\.path)
            var result: JSONObject = [
                "cell": .string(kit.cell), "node": .string(kit.node), "written": .string("\(kit.written)"),
                "hasRootKey": .bool(kit.authority != nil), "files": .array(paths.map(JSONValue.string)),
            ]
            result["id"] = kit.secret.map { .string("\($0.recipient.id)") }
            CommandOutput.show(result, as: [title] + paths.map { "  \($0)" }, isJSON: json)
            // Scripts read the lines above.
            let id: String? = kit.secret.map {
                "Its ID is \($0.recipient.id). `busbar recover` takes later files from the backup."
            }
            StandardStreams.say(id ?? "It is of an earlier release, and opens no escrow: write a new one.")
        }
    }

    struct Restore: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Put the files of a kit back at their paths, on a machine that replaces a lost one.",
            discussion: CommandScope.node.help(
                """
                Prefer `busbar recover`, which takes the present files from the backup. Otherwise, restore a backup next. If the node's cell still has a quorum, do not use a kit: replace the member with \
                `busbar cell invite` and `busbar join`.
                """
            )
        )

        @Argument(help: "The kit.")
        var file: String

        @Flag(help: "Rename files that differ, such as those that the package has generated, to FILE.before-restore.")
        var replace: Bool = false

        @Flag(help: "Make this node the only one in cell.members, because all others are lost too.")
        var alone: Bool = false

        @Option(help: "With --alone: a new name, with new keys and certificates, because the kit's node was revoked.")
        var node: String?

        @Option(help: "With --alone: the host name or IP address of this machine, if the kit's node had another one.")
        var address: String?

        func validate() throws {
            guard node == nil || alone else { throw ValidationError("--node needs --alone") }
            guard address == nil || alone else { throw ValidationError("--address needs --alone") }
        }

        func run() throws {
            var kit = try RecoveryKit(file: file)
            let original = kit.node
            if alone { try kit.dropOtherMembers() }
            if let node {
                try KitCommand.requireNoData(of: kit)
                try kit.rename(to: node, now: .system)
            }
            try KitCommand.install(&kit, at: address, replacing: replace, alone: alone)
            let others = alone ? " and the other members" : ""
            print("Make sure that the original \(original)\(others) cannot start again. Then:")
            print("  sudo -u busbar busbar restore BACKUP --config \(kit.configuration.path)")
            print("  sudo systemctl enable --now \(kit.unit)")
        }
    }
}
