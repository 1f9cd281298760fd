import AdminAPI
import ArgumentParser
import Backups
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import SansIO
import TLS
import Trust

/// The subcommands that ask the running cell.
extension KitCommand {
    /// Registers a kit, or with `replacing` makes it the only one.
    static func send(_ kit: KitRecipient, of cell: String, to client: AdminClient, replacing: Bool) throws {
        let input: KitInput = try .with {
            $0.cell = cell
            $0.publicKey = kit.publicKey
            $0.credential = kit.credential
            $0.written = Int(kit.written)
            $0.replace = replacing ? true : nil
        }
        try client.call(\.addKit, input)
    }

    /// Waits until the kits are in full effect, also through a failover. Returns the work that is left after `limit`.
    static func awaitPending(at client: AdminClient, within limit: Duration, report: (String) -> Void = { _ in }) throws
        -> [String]
    {
        let deadline: ContinuousClock.Instant = .now + limit
        var shown: Set<String> = []
        while true {
            let left: [String] = try client.ifAvailable(\.kits)?.pending.map(\.text) ?? ["waiting for a leader"]
            if left.isEmpty || .now >= deadline { return left }
            for line in left where shown.insert(line).inserted { report(line) }
            Thread.sleep(forTimeInterval: 0.1)
        }
    }

    struct List: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "List the kits that open the cell's backups, and show when a rehearsal last passed.",
            discussion: scope.help()
        )

        @OptionGroup var node: AdminOptions

        @Flag(help: "Print the result as JSON.")
        var json: Bool = false

        var groupOutput: GroupOutput { json ? .json : .text }

        func run() throws {
            let view: KitsView = try node.client().call(\.kits)
            guard !json else { return print(JSONValue.object(view.json).text) }
            if view.kits.isEmpty { print("\(view.cell) knows no kit. `busbar kit write FILE` writes one that lasts.") }
            for kit in view.kits {
                print("\(kit.id)  written at \(kit.written)\(kit.hasCredential ? ", with a recovery credential" : "")")
                if kit.revoked == true {
                    print("  It is revoked, and can no longer enroll. Write a new kit: `busbar kit replace FILE`.")
                }
            }
            for work in view.pending { print("Still \(work.text)") }
            print("A rehearsal of the recovery last passed: \(view.rehearsal ?? "never")")
        }
    }

    struct Rehearsed: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Record that a rehearsal has passed on another machine, so that `busbar doctor` shows it.",
            discussion: scope.help()
        )

        @Argument(help: "When it has passed, such as 2026-12-22T10:04:00Z; by default now.")
        var time: String?

        @OptionGroup var node: AdminOptions

        func validate() throws {
            guard let time, Timestamp(rfc3339: time) == nil else { return }
            throw ValidationError("The time must be in RFC 3339, like 2026-12-22T10:04:00Z")
        }

        func run() throws {
            let view: KitsView = try node.client().call(\.noteRehearsal, .with { $0.time = time })
            print("A rehearsal of the recovery last passed: \(view.rehearsal ?? "never")")
        }
    }

    struct Replace: ScopedCommand {
        static let scope: CommandScope = .group
        static let needsAllCells: Bool = true
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Write a new kit, and lock all earlier ones out of later backups.",
            discussion: scope.help(
                """
                Run it on a member. The cell begins a new backup key, rotates a root key that is in a file, and revokes the \
                credentials of the earlier kits. After an interruption, run it again with the same file.
                """
            )
        )

        @Argument(help: "The new file.")
        var file: String

        @Option(help: "An earlier kit, from which the new one takes the key of the root CA.")
        var from: String?

        @Option(help: "The node's configuration file; by default BUSBAR_CONFIG, or the only one in /etc/busbar.")
        var config: String?

        @Option(help: "How many seconds to wait for the cell.")
        var wait: Int = 300

        @Flag(help: "Do not ask for confirmation.")
        var yes: Bool = false

        /// Without it, a kit that exists could be taken for the new one, although it is the one to lock out.
        private var marker: String { file + ".unfinished" }

        func validate() throws {
            guard (0...86_400).contains(wait) else { throw ValidationError("--wait takes 0 to 86400 seconds") }
        }

        var node: NodeFile {
            get { NodeFile(config: config) }
            set { config = newValue.config }
        }

        func run() throws {
            let path: String = try TenantFiles.path(config)
            try replace(in: [KitHolder(cell: RecoveryKit(configuration: path, now: .system).cell, file: path)])
            guard let group: CellGroup = try CellGroup.around(path), group.names.count > 1 else { return }
            StandardStreams.say(
                "Warning: the other cells of the group keep the earlier kits, and do not know this one."
            )
        }

        func run(in group: LocalGroup) async throws { try replace(in: KitHolder.all(in: group)) }

        /// A cell that is down does not keep the others from locking the earlier kits out.
        private func replace(in holders: [KitHolder]) throws {
            let first: RecoveryKit = try newKit(for: holders)
            guard let secret: KitSecret = first.secret else {
                throw RecoveryKit.Failure("\(file) is of an earlier release")
            }
            guard first.cell == holders[0].cell else {
                throw RecoveryKit.Failure("\(file) is a kit of \(first.cell), not of \(holders[0].cell)")
            }
            var problems: [String] = []
            var begun: [KitHolder] = []
            for holder in holders {
                do {
                    try begin(secret, in: holder, scope: holders.count == 1 ? .cell : nil)
                    try holder.record(first)
                    begun.append(holder)
                } catch  where holders.count > 1 {
                    problems.append("\(holder.cell): \(error)")
                }
            }
            let cells: String = holders.count == 1 ? "" : " of " + begun.map(\.cell).joined(separator: ", ")
            if !begun.isEmpty {
                print("From now on, later backups\(cells) need \(file). Copy it off this machine now.")
            }
            for holder in begun {
                do { try awaitEffect(in: holder) } catch  where holders.count > 1 {
                    problems.append("\(holder.cell): \(error)")
                }
            }
            guard problems.isEmpty else {
                let advice: String = "Keep \(file) and the earlier kits, and run the command again with the same file."
                throw RecoveryObstacles("the kits are not replaced in all cells:", problems, advice: [advice])
            }
            try finish(first, in: holders)
        }

        private func begin(_ secret: KitSecret, in holder: KitHolder, scope: CommandScope?) throws {
            let client: AdminClient = try holder.client(scope)
            do { try KitCommand.send(secret.recipient, of: holder.cell, to: client, replacing: true) } catch let failure
                as AdminClient.Failure
            {
                let upgrade: String = try client.ifAvailable(\.cell)?.upgrade.map { " \($0)." } ?? ""
                let stop: String = failure.description.hasSuffix(".") ? "" : "."
                throw RecoveryKit.Failure(
                    "\(failure)\(stop)\(upgrade) Keep the earlier kits, and run the command again"
                )
            }
        }

        private func awaitEffect(in holder: KitHolder) throws {
            let left: [String] = try KitCommand.awaitPending(at: holder.client(nil), within: .seconds(wait)) {
                StandardStreams.say("Still \($0)")
            }
            guard left.isEmpty else {
                throw RecoveryKit.Failure(
                    "the cell is still \(left.joined(separator: "; ")). It goes on; run the command again"
                )
            }
        }

        private func finish(_ first: RecoveryKit, in holders: [KitHolder]) throws {
            // Its own files get the new root key, for the commands that do not read an escrow.
            var kit: RecoveryKit = try RecoveryKit(configuration: holders[0].file, now: .system)
            kit.secret = first.secret
            kit.authority = first.authority
            try kit.rewrite(file)
            try kit.record()
            try FileManager.default.removeItem(atPath: marker)
            let cells: String = holders.map(\.cell).joined(separator: ", ")
            print("The kit \(kit.secret?.recipient.id ?? file) has replaced all others of \(cells).")
            print(KitCommand.advice(for: file))
            if kit.authority == nil { print("It has no key of a root CA: if an earlier kit has one, keep that too.") }
            print(
                "The earlier kits still have other keys of the cell. If one was stolen, see docs/operations/disaster-recovery.md."
            )
        }

        /// After a rotation, the node's files may still have the former root. Only an issuing cell responds with its CAs.
        private func requirePresentRoot(in kit: RecoveryKit, of holder: KitHolder) throws {
            guard let from, let root: String = kit.authority?.certificate,
                let present: PresentAuthorities = try holder.client(nil).ifAvailable(\.authorities)
            else { return }
            let parser: OpenSSLCertificates = OpenSSLCertificates()
            guard try parser.certificates(in: root, name: from) != parser.certificates(in: present.root, name: "a CA")
            else { return }
            throw RecoveryKit.Failure(
                "\(from) does not have the root that has signed the cell's CAs. Finish `busbar rotate root-ca` if it is "
                    + "running, and name the file of its --new-kit"
            )
        }

        /// The kit of an interrupted run, or else a new one, which is durable before a cell depends on it.
        private func newKit(for holders: [KitHolder]) throws -> RecoveryKit {
            if RecoveryKit.exists(file) {
                guard RecoveryKit.exists(marker) else {
                    throw RecoveryKit.Failure("\(file) exists; name another file for the kit")
                }
                return try RecoveryKit(file: file)
            }
            let kit: RecoveryKit = try KitCommand.collect(holders[0].file, authorityFrom: from)
            // The first cell revokes the credentials of the others, so it must serve.
            let views: [KitsView] =
                try [holders[0].client(holders.count == 1 ? .cell : nil).call(\.kits)]
                + holders.dropFirst().compactMap { try $0.client(nil).ifAvailable(\.kits) }
            try requirePresentRoot(in: kit, of: holders[0])
            var seen: Set<String> = []
            let earlier: [KitsView.Kit] = views.flatMap(\.kits).filter { seen.insert($0.id).inserted }
            let cells: String = holders.map(\.cell).joined(separator: ", ")
            let consequences: [String] =
                ["Only \(file) will open later backups of \(cells). These kits will not, nor those of version 0.3.0:"]
                + earlier.map { "  \($0.id), written at \($0.written)" } + [
                    "Keep one of them for earlier backups in directories. A standby that follows the bucket needs the new kit."
                ]
            try Confirmation.ask(consequences: consequences, question: "Replace them?", yes: yes)
            try DurableFile.write("", to: marker)
            try kit.write(to: file)
            return kit
        }
    }
}

extension KitsView.Pending {
    fileprivate var text: String { problem.map { "\(task): \($0)" } ?? task }
}
