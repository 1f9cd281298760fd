import AdminAPI
import ArgumentParser
import Backups
import NodeSettings
import SansIO
import TLS

extension RotateCommand {
    /// The options of the rotations of CAs.
    struct AuthorityOptions: ParsableArguments {
        @Option(help: "The recovery kit of 'busbar init', which has the root's key. An unfinished rotation needs none.")
        var kit: String?

        @Flag(help: "Do not wait for nodes of other cells and for connected edges. They are cut off until they renew.")
        var force: Bool = false

        @OptionGroup var common: Options

        func run(_ subject: Rotation.Subject) -> RotationRun {
            var run: RotationRun = RotationRun(subject, options: common)
            run.isForced = force
            return run
        }

        func readKit() throws -> RecoveryKit {
            guard let kit else { throw ValidationError("Name the recovery kit of `busbar init` with --kit.") }
            return try RecoveryKit(file: kit)
        }

        /// Refuses the kit of another cell.
        func readKit(of cell: String) throws -> RecoveryKit {
            let found: RecoveryKit = try readKit()
            guard found.cell == cell else {
                throw BackupCommand.Failure(description: "\(kit ?? "") is a kit of \(found.cell), not of \(cell).")
            }
            return found
        }

        /// Replaces an intermediate. `edgeSubtrees` gets the trust domain.
        func replace(_ subject: Rotation.Subject, edgeSubtrees: ((String) throws -> [String])? = nil) async throws {
            _ = try await run(subject).perform { client, id in
                let present: PresentAuthorities = try client.call(\.authorities)
                guard let root = try readKit().authority else {
                    _ = try readKit(of: client.call(\.kits).cell)
                    throw BackupCommand.Failure(
                        description: "\(kit ?? "") has no root CA. If its key is lost, run `busbar rotate root-ca`."
                    )
                }
                let domain: String = try X509Certificate.parse(present.node, name: "the node CA")[0].permittedNames
                    .uriHosts.joined()
                let replacement: AuthorityReplacement = try forge(present).replace(
                    subject,
                    with: AuthorityForge.Root(certificate: root.certificate, key: root.key),
                    edgeSubtrees: try edgeSubtrees?(domain),
                    random: random
                )
                return RotationInput(id: id, subject: subject, replacement: replacement)
            } resume: {
                guard edgeSubtrees != nil else { return }
                StandardStreams.say(
                    "It keeps the accounts with which it has begun; --edge-accounts does not change them."
                )
            }
        }
    }

    private static func forge(_ present: PresentAuthorities) -> AuthorityForge {
        AuthorityForge(certificates: OpenSSLCertificates(), present: present, now: .system)
    }

    private static func random() -> UInt64 { UInt64.random(in: .min ... .max) }

    struct NodeCA: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "node-ca",
            abstract: "Replace the node CA, renew all nodes, and revoke the former CA.",
            discussion: scope.help("Run it on the issuing cell.")
        )

        @OptionGroup var options: AuthorityOptions

        var node: AdminOptions {
            get { options.common.node }
            set { options.common.node = newValue }
        }

        func run() async throws { try await options.replace(.nodeAuthority) }
    }

    struct EdgeCA: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "edge-ca",
            abstract: "Replace the edge CA, renew the connected edges, and revoke the former CA.",
            discussion: scope.help(
                "Run it on the issuing cell. Edges that are offline renew when they return."
            )
        )

        @Option(
            help: """
                What the new CA permits: a range like 7000xxxxxxxx, an account or an organization; or 'all'. Can be repeated. \
                By default the same as now.
                """
        )
        var edgeAccounts: [String] = []

        @OptionGroup var options: AuthorityOptions

        func validate() throws {
            guard !edgeAccounts.isEmpty, edgeAccounts != ["all"] else { return }
            guard edgeAccounts.allSatisfy({ EdgeCoverage.subtree(for: $0, trustDomain: "example.com") != nil }),
                edgeAccounts.count <= 100, !edgeAccounts.allSatisfy({ $0.hasPrefix("o-") })
            else {
                throw ValidationError(
                    "--edge-accounts takes 'all', or up to 100 values: ranges like 7000xxxxxxxx or accounts, and "
                        + "optionally organizations"
                )
            }
        }

        private func subtrees(in domain: String) -> [String] {
            guard edgeAccounts != ["all"] else { return ["account.\(domain)", "organization.\(domain)"] }
            return edgeAccounts.compactMap { EdgeCoverage.subtree(for: $0, trustDomain: domain) }
        }

        var node: AdminOptions {
            get { options.common.node }
            set { options.common.node = newValue }
        }

        func run() async throws {
            guard !edgeAccounts.isEmpty else { return try await options.replace(.edgeAuthority) }
            try await options.replace(.edgeAuthority, edgeSubtrees: subtrees)
        }
    }

    struct RootCA: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "root-ca",
            abstract: "Replace the root CA and both intermediates, and renew all nodes and edges.",
            discussion: scope.help(
                """
                Run it on the issuing cell. It stops when all nodes trust both roots. Give the new root to the API clients, and \
                run it again with --clients-ready. The former root's key is not needed.
                """
            )
        )

        @Option(help: "The copy of the kit to write, with the new root. Use it for later rotations.")
        var newKit: String?

        @Flag(help: "Switch to the new root: the API clients trust it, or do not depend on it.")
        var clientsReady: Bool = false

        @OptionGroup var options: AuthorityOptions

        var node: AdminOptions {
            get { options.common.node }
            set { options.common.node = newValue }
        }

        func run() async throws {
            var run: RotationRun = options.run(.rootAuthority)
            run.isHeld = !clientsReady
            var unwritten: RecoveryKit?
            let end: RotationStatus.Entry? = try await run.perform { client, id in
                let forge: AuthorityForge = forge(try client.call(\.authorities))
                let root: AuthorityForge.Root = try root(forge, kits: client.call(\.kits), unwritten: &unwritten)
                let new: AuthorityReplacement = try forge.replace(
                    .rootAuthority,
                    with: root,
                    edgeSubtrees: nil,
                    random: random
                )
                return RotationInput(id: id, subject: .rootAuthority, replacement: new)
            } prepare: {
                guard let unwritten, let newKit else { return }
                try unwritten.write(to: newKit)
                StandardStreams.say("Wrote \(newKit). The new root's key is nowhere else: keep it on another machine.")
            }
            guard end?.isPaused == true else { return }
            StandardStreams.say(
                "All nodes trust both roots. Give what `busbar rotate show roots` prints to the API clients, also as NAME.ca.pem "
                    + "on the nodes. Then run `busbar rotate root-ca --clients-ready`."
            )
        }

        /// A run that has written the new kit and then failed is repeated with the root in that kit.
        private func root(_ forge: AuthorityForge, kits: KitsView, unwritten: inout RecoveryKit?) throws
            -> AuthorityForge.Root
        {
            guard let newKit else { throw ValidationError("Name a file for the kit with the new root with --new-kit.") }
            var kit: RecoveryKit = try options.readKit(of: kits.cell)
            let id: String? = kit.secret?.recipient.id
            if !kits.kits.contains(where: { $0.id == id }) {
                StandardStreams.say(
                    "Warning: the cell does not list \(options.kit ?? ""), so \(newKit) will not recover it. Keep a kit that "
                        + "`busbar kit list` shows too, or write one afterwards with `busbar kit write FILE --from \(newKit)`."
                )
            }
            guard RecoveryKit.exists(newKit) else {
                let root: AuthorityForge.Root = try forge.makeRoot(random: random)
                kit.authority = RecoveryKit.Authority(certificate: root.certificate, key: root.key)
                unwritten = kit
                return root
            }
            let written: RecoveryKit = try RecoveryKit(file: newKit)
            guard let root = written.authority, root != kit.authority, written.written == kit.written else {
                throw ValidationError("\(newKit) exists, and is no copy of --kit with another root; name a new file.")
            }
            return AuthorityForge.Root(certificate: root.certificate, key: root.key)
        }
    }
}
