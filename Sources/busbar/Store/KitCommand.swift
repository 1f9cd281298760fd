import ArgumentParser
import Enrollment
import Foundation
import NodeSettings
import NodeSupport
import SansIO
import TLS

struct KitCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "kit",
        abstract: "Write, inspect or restore a recovery kit: the configuration and keys that a backup omits.",
        subcommands: [Write.self, Show.self, Restore.self]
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

    private static func requireNoData(of kit: RecoveryKit) throws {
        guard (try? FileManager.default.contentsOfDirectory(atPath: kit.data))?.isEmpty == false else { return }
        throw RecoveryKit.Failure("Nothing was written, because \(kit.data) is not empty; move it away")
    }

    struct Write: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Write a kit with the present files of the node on this machine.",
            discussion: CommandScope.node.help(
                "From then on, `busbar doctor` reports when a key or the configuration no longer matches the kit."
            )
        )

        @Argument(help: "The new file.")
        var file: String

        @Option(help: "An earlier kit, from which the new one takes the key of the root CA.")
        var from: String?

        @Option(help: "The node's configuration file; by default BUSBAR_CONFIG, or the only one in /etc/busbar.")
        var config: String?

        func run() throws {
            var kit = try RecoveryKit(configuration: TenantFiles.path(config), now: .system)
            if let from {
                guard let authority = try RecoveryKit(file: from).authority else {
                    throw RecoveryKit.Failure("\(from) has no root CA")
                }
                let texts = kit.files.lazy.map { String(decoding: $0.content, as: UTF8.self) }
                guard texts.contains(where: { $0.contains(authority.certificate) }) else {
                    throw RecoveryKit.Failure("this node does not trust the root CA in \(from)")
                }
                kit.authority = authority
            }
            try kit.write(to: file)
            print("Wrote the kit of \(kit.cell)/\(kit.node), with \(kit.files.count + 1) files.")
            print(KitCommand.advice(for: file))
            if from == nil { print("It has no key of a root CA: if an earlier kit has one, keep that too.") }
            do {
                try kit.record()
            } catch {
                StandardStreams.say("Warning: `busbar doctor` cannot tell when this kit is stale, because \(error)")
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

        func run() throws {
            let kit = try RecoveryKit(file: file)
            if authority {
                guard let root = kit.authority else { throw RecoveryKit.Failure("\(file) has no root CA") }
                for line in (root.certificate + root.key).split(separator: "\n") { print(line) }
                return
            }
            let root = kit.authority == nil ? "without" : "with"
            let title = "The kit of \(kit.cell)/\(kit.node), written at \(kit.written), \(root) the key of the root CA:"
            for line in [title] + ([kit.configuration] + kit.files).map({ "  \($0.path)" }) {
                print(line)
            }
        }
    }

    struct Restore: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Put the files of a kit back at their paths, on a machine that replaces a lost one.",
            discussion: CommandScope.node.help(
                """
                Restore a backup next. If the node's cell still has a quorum, do not use a kit: replace the member with \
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
