import AdminAPI
import ArgumentParser
import Backups
import CellMember
import EmbeddedStore
import Foundation
import NodeSettings
import NodeSupport
import Replication
import SansIO
import StorePorts
import Trust

/// This machine's member of one cell, which `cell go-alone --revoke-others` makes the only one.
struct GoAloneSurvivor {
    let file: String
    let node: NodeConfiguration
    let isRunning: Bool
    /// The members that it gives up.
    private let others: [CellSettings.Member]
    private let loaded: LoadedConfiguration
    private let isBegun: Bool
    /// What the running node knows.
    private let view: CellView?

    private var data: String { node.dataDirectory }
    var layout: JoinLayout { JoinLayout(enrolledAt: file, data: data) }
    var unit: String { "busbar@\(layout.instance)" }
    /// Whether an issuing cell can revoke its certificates.
    var isEnrolled: Bool { node.cluster?.peers.registrar != nil }

    /// False for a cell that has had one member without this command.
    var hasOrderedRevocation: Bool { get throws { try RecoveryProgress(in: data)?.request.source == data } }

    /// Whether it is the only member already. A stopped one leaves its log all the same, which `store repair` needs.
    var isDone: Bool { !isBegun && others.isEmpty && (isRunning || !CellDirectory.exists(in: data)) }

    init(file: String) throws {
        self.file = file
        let environment: [String: String] = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: file)
        loaded = try LoadedConfiguration(file, environment: environment)
        let node: NodeConfiguration = loaded.configuration
        self.node = node
        guard node.cellMembers != nil else {
            throw RecoveryFailure(
                "\(file) names no cell.members. Without --revoke-others, the command makes a single node"
            )
        }
        let progress: GoAloneProgress? = try GoAloneProgress(in: node.dataDirectory)
        isBegun = progress != nil
        isRunning = try CellDirectory.isInUse(in: node.dataDirectory)
        view = isRunning ? try Self.client(file).ifAvailable(\.cell) : nil
        let present: [CellSettings.Member] = (view?.members ?? []).compactMap { member in
            NodeEndpoint(text: member.address).map { CellSettings.Member(name: member.name, endpoint: $0) }
        }
        others = try (progress?.others ?? (present.isEmpty ? node.knownMembers() : present)).filter {
            $0.name != node.node
        }
    }

    static func client(_ file: String) throws -> AdminClient { try AdminOptions.parse(["--config", file]).client(nil) }

    /// What the operator must agree to. It throws if the member must not continue alone, and changes nothing.
    func plan() throws -> ChangePlan {
        if try Superseded(in: data) != nil {
            throw RecoveryFailure("it was recovered elsewhere, and this node is superseded")
        }
        let hasLog: Bool = CellDirectory.exists(in: data)
        guard hasLog || FilePart.size(of: data + "/rocksdb/CURRENT") != nil else {
            throw RecoveryFailure("\(data) has no store; recover the cell from a backup")
        }
        let verdict: GoAloneVerdict = GoAloneVerdict(
            node: node.node,
            joining: (view?.members ?? []).filter { !$0.votes }.map(\.name),
            lastIndex: hasLog && !isRunning
                ? Int(clamping: try GoAloneCommand.usableLog(in: data).lastIndex) : view?.ownLastIndex,
            answers: try MemberInquiry.ask(others, as: node)
        )
        if let refusal = verdict.refusal { throw RecoveryFailure(refusal) }
        _ = try editedConfiguration()
        var plan: ChangePlan = ChangePlan()
        guard !others.isEmpty else {
            plan.steps = ["Cell \(node.cell) has no other member, and begins a new log"]
            return plan
        }
        let names: String = others.map(\.name).joined(separator: ", ")
        plan.losses = [
            "cell \(node.cell) continues on \(node.node) without \(names). What only they have stored is lost, and they "
                + "must never start again with their data"
        ]
        if !verdict.running.isEmpty {
            plan.steps = [
                "Still running: \(verdict.running.joined(separator: ", ")). Stop them, and let them join again"
            ]
        }
        if !hasLog, !isBegun {
            plan.missing = ["\(data) has no log, so the store may lack the latest changes, such as deletions of keys"]
        }
        return plan
    }

    /// The configuration without the other members; nil if it names none.
    private func editedConfiguration() throws -> [UInt8]? {
        guard node.cellMembers?.members.count != 1 else { return nil }
        guard access(URL(fileURLWithPath: target).deletingLastPathComponent().path, W_OK) == 0 else {
            throw RecoveryFailure("\(file) cannot be changed; run the command as root")
        }
        var files: RecoveryKit = try RecoveryKit.installed(at: file)
        try files.dropOtherMembers()
        return [UInt8](files.configuration.content)
    }

    private var target: String { URL(fileURLWithPath: file).resolvingSymlinksInPath().path }

    /// Makes the stopped node the founder of its cell. Each step can be repeated. Returns what may be deleted later.
    func leave(with consent: GainConsent) throws -> [String] {
        let edited: [UInt8]? = try editedConfiguration()
        var files: StateFiles = try StateFiles(loaded)
        let recovery: RecoveryProgress? = try revocation()
        try asOwner {
            let begin: () throws -> Void = { try GoAloneProgress(others: others).write(in: data) }
            if CellDirectory.exists(in: data) {
                let later = LaterAccess(in: data, config: file, node: node, consent: consent)
                _ = try GoAloneCommand.leaveCell(node.store, taking: later, willChange: begin) { state in
                    try CellDirectory.noteStandby(in: data)
                    try GoAloneCommand.renewStore(of: node)
                    // Its warnings are for a single node. A cell keeps its shared settings.
                    _ = try files.leave(state)
                    return []
                }
            } else {
                try begin()
                try GoAloneCommand.renewStore(of: node)
            }
            try recovery?.write(in: data)
        }
        if let edited { try replaceConfiguration(with: edited) }
        try KnownMembers.remove(in: data)
        try GoAloneProgress.remove(in: data)
        return [data + "/cell.former", file + ".former"].filter { FileManager.default.fileExists(atPath: $0) }
    }

    /// Keeps the former file beside it. Both get its owner and its permissions.
    private func replaceConfiguration(with edited: [UInt8]) throws {
        var status: stat = stat()
        guard stat(target, &status) == 0 else { throw DurableFile.failure(target) }
        let former: [UInt8] = [UInt8](try Data(contentsOf: URL(fileURLWithPath: target)))
        func write(_ bytes: [UInt8], to path: String) throws {
            let mode: mode_t = status.st_mode & 0o777
            try DurableFile.write(
                bytes,
                to: path,
                owner: geteuid() == 0 ? (status.st_uid, status.st_gid) : nil,
                mode: mode
            )
        }
        try write(former, to: file + ".former")
        try write(edited, to: target)
    }

    private func asOwner(_ work: () throws -> Void) throws {
        let owner: DataOwner = try DataOwner(of: data)
        defer { owner.end() }
        try work()
    }

    /// The record of a complete recovery. From it, the node revokes all other nodes of its cell, also those that it has never heard
    /// of, and keeps trying while the issuing cell is down.
    private func revocation() throws -> RecoveryProgress? {
        guard isEnrolled else { return nil }
        let files: RecoveryKit = try RecoveryKit.installed(at: file)
        let subject: Recovery.Subject = try files.subject(for: files, credential: nil, now: .system)
        var recovery: Recovery = Recovery(.disaster, of: subject, now: .system, random: 1, name: node.node)
        while recovery.next != nil { try recovery.finish(.done) }
        assert(
            recovery.hasLostNodes && recovery.node == node.node,
            "the survivor keeps its name, and revokes the others"
        )
        return RecoveryProgress(.init(source: data, purpose: .disaster, address: nil, until: nil), recovery: recovery)
    }
}
