import EmbeddedStore
import EventModel
import Foundation
import Logging
import NodeSettings

/// What a member finds in its files when it becomes active. Like a reload, it leaves out what has a mistake, and keeps what was
/// there before.
struct TakeoverFiles: Sendable {
    private(set) var configuration: NodeConfiguration
    private(set) var exchange: IdentityExchange.Outcome?
    private(set) var refused: [ReloadRefusal] = []
    /// How the accounts of the configuration file differ from those of the former active member.
    private let difference: String?
    /// Whether there is neither an identity file nor a copy yet.
    private var isNew = false

    /// Reads the files, after the identity file was replaced if the cell has a newer one.
    ///
    /// - Parameters:
    ///   - file: the configuration file.
    ///   - former: the configuration with which this member started.
    ///   - shared: the copy of the identity file in the store.
    ///   - environment: the variables that the files may name.
    ///   - covers: whether the certificate of this member covers an account.
    init(
        _ file: String,
        _ former: NodeConfiguration,
        _ shared: SharedIdentities,
        environment: [String: String] = ProcessInfo.processInfo.environment,
        covers: (AccountID) -> Bool
    ) {
        var refused: [ReloadRefusal] = []
        var reading: ConfigurationFile.Reading?
        do {
            reading = try ConfigurationFile.read(ConfigurationFile.text(file), file: file, environment: environment)
        } catch {
            refused.append(.init(file: file, reason: "\(error)"))
        }
        var accounts = AccountFiles(former, file: file)
        var exchange: IdentityExchange.Outcome?
        refused += accounts.update(reading, environment: environment, covers: covers) { files in
            exchange = IdentityExchange(files, former, environment).settle(shared)
            return []
        }
        configuration = former
        if let reading, reading.problems.isEmpty { configuration = reading.configuration }
        configuration.accounts = accounts.accounts
        configuration.fileAccounts = accounts.written
        configuration.identityAccounts = accounts.sealed
        configuration.identities = accounts.identities
        configuration.keepWhatNeedsRestart(of: former)
        // In a new cell, the first account makes the file.
        if let path = accounts.identities?.file, !FileManager.default.fileExists(atPath: path) {
            refused.removeAll { $0.file == path }
            isNew = exchange?.problem == nil
        }
        self.refused = refused
        self.exchange = exchange
        difference = shared.difference(from: accounts.written.map(\.id))
    }

    func write(to log: Logger) {
        if let replacement = exchange?.replacement {
            log.notice(
                "the identity file is replaced by that of the former active member",
                metadata: ["file": "\(configuration.identities?.file ?? "")", "former": "\(replacement)"]
            )
        }
        if let problem = exchange?.problem {
            log.error(
                "this member does not have the accounts of the cell's identity file; it keeps its own",
                metadata: ["reason": "\(problem)"]
            )
        }
        if isNew { log.notice("there is no identity file yet; `busbar tenant add` makes it on this machine") }
        if let difference {
            log.warning(
                "the configuration file declares other accounts than that of the former active member",
                metadata: ["accounts": "\(difference)"]
            )
        }
        for refusal in refused.prefix(ReloadLog.maximumLines) {
            log.error("the files have a mistake; what was there before stays in use", metadata: ["what": "\(refusal)"])
        }
    }
}

extension NodeConfiguration {
    /// Keeps what only a restart changes, because the listeners are open.
    fileprivate mutating func keepWhatNeedsRestart(of former: NodeConfiguration) {
        (cell, node) = (former.cell, former.node)
        listeners = former.listeners
        (admin, monitoring) = (former.admin, former.monitoring)
        if let peers = former.cluster?.peers { cluster?.peers = peers }
        dataDirectory = former.dataDirectory
        store.directory = former.store.directory
        cellMembers = former.cellMembers
    }
}
