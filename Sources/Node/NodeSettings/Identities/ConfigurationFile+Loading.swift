import EventModel
import Foundation

/// Loads a configuration with its identity file.
extension ConfigurationFile {
    package static func load(_ file: String) throws -> NodeConfiguration {
        try open(file, ProcessInfo.processInfo.environment).configuration
    }

    /// As ``load(_:)``. The problems are those that do not keep the node from starting everywhere: it lacks an address of this
    /// machine, or cannot work with others. Variables may also be in the file from which systemd gives them to the node.
    package static func check(_ file: String) throws -> (configuration: NodeConfiguration, problems: [String]) {
        let reading = try open(file, TenantFiles.environment(ProcessInfo.processInfo.environment, beside: file))
        return (reading.configuration, AddressCheck.problems(of: reading) + reading.configuration.obstacles)
    }

    private static func open(_ file: String, _ environment: [String: String]) throws -> Reading {
        var reading = try sound(try text(file), file: file, environment: environment)
        try reading.configuration.addIdentities(environment: environment)
        return reading
    }
}

extension NodeConfiguration {
    /// Adds the accounts of the identity file; an account that the configuration declares too gets the principals and keys of
    /// both.
    ///
    /// - Throws: ``ConfigurationFile/Invalid`` with every problem of the file.
    package mutating func addIdentities(environment: [String: String]) throws {
        guard let identities else { return }
        // The store has what commands have made, so a node needs no file.
        if access(identities.file, F_OK) != 0, errno == ENOENT { return }
        var problems: [String] = []
        var sealing: SealingKey?
        var added: [Account] = []
        do {
            if identities.sealingKeyFile != nil || identities.sealingKeyVariable != nil {
                sealing = try SealingKey(
                    file: identities.sealingKeyFile,
                    variable: identities.sealingKeyVariable,
                    environment: environment
                )
            }
            let file = try IdentityFile.load(identities.file)
            added = file.accounts(sealing: sealing, problems: &problems)
            for account in file.accounts {
                for principal in account.principals {
                    declaredPolicies += principal.declaredPolicies(
                        prefix: "\(identities.file): \(principal.arn(in: account)): "
                    )
                }
            }
        } catch {
            problems.append("\(error)")
        }
        identityAccounts = added
        accounts.merge(added)
        problems += accounts.duplicates.map { "accounts \($0)" }
        // An enrolled node may have been down while its grants changed, and must start to renew its certificate.
        if let cluster, cluster.peers.registrar == nil {
            let check = PeerCertificateCheck(cluster, cell: cell, node: node)
            for account in added where !check.covers(account.id) {
                obstacles.append("\(identities.file): account \(account.id) is not covered by the certificate of peers")
            }
        }
        guard problems.isEmpty else { throw ConfigurationFile.Invalid(file: identities.file, problems: problems) }
    }
}

extension EncryptionSettings {
    /// Reads this section alone, so that errors in others do not matter. Nil if the file does not have it.
    ///
    /// - Throws: ``ConfigurationFile/Invalid``.
    package static func load(from file: String) throws -> EncryptionSettings? {
        let node = try ConfigurationFile.root(of: ConfigurationFile.text(file), file: file)
        let problems = ConfigurationReader.Problems(folder: FileFolder(of: file))
        let root = ConfigurationReader(node, path: "", problems: problems)
        let environment = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: file)
        let settings = EncryptionReader(data: root.path("data"), environment: environment).read(root)
        guard problems.remarks.isEmpty else {
            throw ConfigurationFile.Invalid(file: file, problems: problems.remarks.map(\.description))
        }
        return settings
    }
}

extension OffsiteSettings {
    /// Reads this section and `proxy` alone, so that errors in others do not matter. Nil if the file does not have it.
    ///
    /// - Throws: ``ConfigurationFile/Invalid``.
    package static func load(from file: String) throws -> OffsiteSettings? {
        let node = try ConfigurationFile.root(of: ConfigurationFile.text(file), file: file)
        let problems = ConfigurationReader.Problems(folder: FileFolder(of: file))
        let root = ConfigurationReader(node, path: "", problems: problems)
        let environment = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: file)
        let proxy = ProxyReader.read(root.nested("proxy"), environment)
        var isSuspended: Bool = false
        let settings = OffsiteReader(data: root.path("data"), environment: environment, proxy: proxy)
            .read(root, isSuspended: &isSuspended)
        guard problems.remarks.isEmpty else {
            throw ConfigurationFile.Invalid(file: file, problems: problems.remarks.map(\.description))
        }
        return settings
    }
}
