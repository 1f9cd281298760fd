import AdminAPI
import ArgumentParser
import Enrollment
import NodeSettings
import SansIO

extension JoinCommand {
    /// Makes this machine a member of a cell, or the first node of a new one, with certificates that it gets for the token.
    func enroll(_ text: String, _ token: JoinToken, _ node: NodeInvitation, _ layout: JoinLayout) async throws {
        let isFirst = token.members.isEmpty
        guard [certificate, key, roots, proxy].allSatisfy({ $0 == nil }) else {
            throw ValidationError(
                "The token comes with certificates, and takes no --certificate, --key, --roots or --proxy"
            )
        }
        guard isFirst || listen == nil && adminListen == nil && gossipPort == nil else {
            throw ValidationError(
                "The token invites a member, which takes no --listen, --admin-listen or --gossip-port"
            )
        }
        if NodeInstaller.isComplete(token, layout: layout) {
            print("The files of \(node.name) are complete.")
        } else {
            let installer: NodeInstaller = try NodeInstaller(token, layout: layout)
            if installer.isInPlace { return try await rejoin(text, token, node, installer, layout) }
            try await install(text, token, node, installer, layout)
        }
        NodeInstaller.cleanUp(layout)
        guard isFirst else {
            return try await startMember(JoinClient(token: text, layout: layout), of: token.cell, layout)
        }
        print("Cell \(token.cell) has keys of its own, and its backups are useless without them: run `busbar kit`.")
        guard try startUnit(layout, advice: "Start it with") else { return }
        let client = try AdminOptions.parse(["--config", layout.configuration]).client(nil)
        let deadline = ContinuousClock.now + .seconds(wait)
        while try client.ifAvailable(\.cell)?.serving != true {
            guard .now < deadline else {
                throw JoinFailure("\(node.name) does not serve after \(wait) s; `busbar doctor` shows why")
            }
            try await Task.sleep(for: .milliseconds(200))
        }
        print("\(node.name) serves cell \(token.cell).")
    }

    /// Gives an existing node new keys and certificates.
    private func rejoin(
        _ text: String,
        _ token: JoinToken,
        _ node: NodeInvitation,
        _ installer: NodeInstaller,
        _ layout: JoinLayout
    ) async throws {
        guard [data, address, listen, adminListen].allSatisfy({ $0 == nil }), gossipPort == nil else {
            installer.abandon()
            throw ValidationError(
                "\(node.name) keeps \(layout.configuration), and takes no --data, --address, --listen, --admin-listen or --gossip-port"
            )
        }
        let response: NodeEnrollmentRequest.Response = try await certify(text, installer, host: nil)
        try Self.repeatably { print(try installer.install(response.credentials)) }
        NodeInstaller.cleanUp(layout)
        print("Kept \(layout.configuration) and the data of \(node.name).")
        if node.isGateway == true { print("To turn the gateway on, run `busbar config set gateway.enabled true`.") }
        let command: [String] = ["systemctl", "restart", "busbar@\(layout.instance)"]
        guard start else {
            return print(
                "Restart it with `\(command.joined(separator: " "))`, or `busbar serve --config \(layout.configuration)`."
            )
        }
        _ = StandardStreams.flush()
        try Self.execute(command)
        let client: AdminClient = try AdminOptions.parse(["--config", layout.configuration]).client(nil)
        let deadline: ContinuousClock.Instant = .now + .seconds(wait)
        while try client.ifAvailable(\.cell)?.active == nil {
            guard .now < deadline else {
                throw JoinFailure("cell \(token.cell) has no leader after \(wait) s; `busbar doctor` shows why")
            }
            try await Task.sleep(for: .milliseconds(200))
        }
        print("\(node.name) is back in cell \(token.cell).")
    }

    func certify(_ text: String, _ installer: NodeInstaller, host: String?) async throws
        -> NodeEnrollmentRequest.Response
    {
        do {
            return try await JoinClient(token: text, trusting: installer.makeTrust()).enroll(installer, host: host)
        } catch JoinError.refused(let reason) {
            installer.abandon()
            throw JoinError.refused(reason)
        }
    }

    func install(
        _ text: String,
        _ token: JoinToken,
        _ node: NodeInvitation,
        _ installer: NodeInstaller,
        _ layout: JoinLayout
    ) async throws {
        let given = peerAddress(for: token)
        let response: NodeEnrollmentRequest.Response = try await certify(text, installer, host: given?.host)
        let own = NodeEndpoint(host: response.host, port: given?.port ?? token.peerPort)
        try Self.repeatably {
            if let line = try installer.setAsideRemovedMember() { print(line) }
            print(try installer.install(response.credentials))
        }
        guard let keyRing = response.keyRing else {
            return try await fetchFiles(JoinClient(token: text, layout: layout), token, at: "\(own)", layout)
        }
        var cell = CellFounding(
            configuration: layout.configuration,
            data: layout.data,
            cell: token.cell,
            node: node.name,
            trustDomain: node.trustDomain,
            address: own,
            ipAddress: CellFounding.ipAddress(of: own.host) ?? response.callerHost,
            issuer: (node.issuer, node.addresses.values.sorted())
        )
        cell.seeds = response.seeds
        cell.isGateway = node.isGateway == true
        cell.gossip.port = gossipPort ?? cell.gossip.port
        cell.api = listen.flatMap { NodeEndpoint(text: $0) } ?? cell.api
        cell.admin = adminListen.flatMap { NodeEndpoint(text: $0) } ?? cell.admin
        try Self.repeatably { for line in try installer.found(cell, keyRing: keyRing) { print(line) } }
    }
}
