import SansIO

/// The enrollment with the kit's recovery credential.
extension CellRecovery {
    func enroll(followsRoots: Bool = true) throws -> Recovery.Outcome {
        let registrar: Registrar = try machine.registrar()
        // The issuer refuses a name that it has given to other keys, so a repetition must have the same.
        let keys: RecoveryProgress.Keys = try course.progress.keys ?? machine.makeKeys()
        course.progress.keys = keys
        try machine.save(course.progress)
        let isEdge: Bool = recovery.subject.issuer == .edgeAuthority
        var order: RecoveryOrder = RecoveryOrder(
            role: isEdge ? .edge : .node,
            cell: backup.cell,
            node: recovery.freshName,
            hosts: isEdge ? [] : [options.address].compactMap { $0 }
        )
        order.credential = backup.credential
        order.formerCertificate = try backup.formerCertificate()?.pem
        do {
            try machine.enroll(order, keys: keys, at: listeners(of: registrar))
        } catch JoinError.refused(let reason) {
            return .issuerRefused(reason)
        } catch JoinError.unavailable(let reason) {
            return .issuerAway(reason)
        } catch JoinError.unverified(let reason, let listeners) {
            guard followsRoots, try machine.followRoots(for: order.role, at: listeners) else {
                return .issuerAway(reason)
            }
            return try enroll(followsRoots: false)
        }
        course.progress.keys = nil
        return .done
    }

    /// The one that the operator has named, those that the store knows, and those in the files.
    private func listeners(of registrar: Registrar) -> [NodeEndpoint] {
        let learned: [NodeEndpoint] = (course.acquaintances?.hosts(of: registrar.cell) ?? []).flatMap { host in
            registrar.addresses.map { NodeEndpoint(host: host, port: $0.port) }
        }
        var seen: Set<NodeEndpoint> = []
        return ([course.setup.issuer].compactMap { $0 } + learned + registrar.addresses).filter {
            seen.insert($0).inserted
        }
    }
}
