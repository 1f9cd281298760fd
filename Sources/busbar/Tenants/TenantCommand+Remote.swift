import AdminAPI
import ArgumentParser
import EventModel
import NodeSettings
import NodeSupport

/// `tenant add` through the admin API.
extension TenantCommand.Add {
    /// `cell` is the name of a group's cell.
    func add(_ wanted: [TenantFiles.NewTenant], through client: AdminClient, cell: String?) throws {
        let listing: TenantsView = try client.call(\.tenants)
        let place: Place = try place(endpoint: listing.endpoint, regions: listing.regions)
        let present: Set<String> = accounts.count == 1 ? [] : Set(listing.tenants.map(\.account))
        let token: String = clientToken ?? RandomText.make(32, of: RandomText.secret)
        var isComplete: Bool = true
        for tenant in wanted {
            try requireOrganization(of: tenant.account, with: client.ifAvailable(\.purgeStatus, tenant.account))
            let added: AddedTenantView
            do {
                added = try client.callUntilDecided(\.addTenant, input(for: tenant, token: token))
            } catch let failure as AdminClient.Failure where failure.isTemporary && clientToken == nil {
                let advice: String = "To get the key if it was made, repeat the command with --client-token \(token)"
                throw AdminClient.Failure(description: "\(failure). \(advice)")
            } catch let failure as AdminClient.Failure
                where failure.status == 409 && present.contains(tenant.account.description)
            {
                sayExists(tenant.account)
                isComplete = false
                continue
            }
            show(tenant, at: place, keyID: added.accessKeyId, secret: added.secretAccessKey, cell: cell)
            _ = StandardStreams.flush()
            for warning in added.warnings { TenantCommand.say("Warning: \(warning)") }
        }
        TenantCommand.say("")
        TenantCommand.say("Cell \(listing.cell) hosts \(TenantNodeOptions.subject(wanted.map(\.account))).")
        if !isComplete { throw ExitCode.failure }
    }

    private func input(for tenant: TenantFiles.NewTenant, token: String) throws -> AddTenantInput {
        let quotas: [QuotaChange] = try quotas()
        return try .with {
            $0.account = tenant.account.description
            $0.clientToken = token
            $0.name = tenant.name
            $0.organization = organization
            $0.noOrganization = noOrganization ? true : nil
            $0.organizationPaths = organizationPath.isEmpty ? nil : organizationPath
            $0.quotas = quotas.isEmpty ? nil : QuotaValues(quotas)
            $0.force = force ? true : nil
        }
    }
}

/// `tenant remove` through the admin API.
extension TenantCommand.Remove {
    func remove(_ account: AccountID, through client: AdminClient) async throws {
        let remove: () throws -> Void = {
            _ = try client.callUntilDecided(\.removeTenant, .with { $0.account = account.description })
            TenantCommand.say("")
            TenantCommand.say("The cell does not host account \(account) any more.")
        }
        if purge {
            let isListed: Bool = try client.call(\.tenants).tenants.contains { $0.account == account.description }
            // Data that an account has left here is purged also if another cell hosts it now.
            return try await deleteData(of: account, isListed: isListed, client) { if isListed { try remove() } }
        }
        let tenant: TenantFiles.Tenant = try TenantFiles.Tenant(client.call(\.tenant, account))
        try confirm(account, TenantCommand.warning(tenant, client.call(\.account, account)))
        try remove()
    }
}

extension TenantFiles.Tenant {
    init(_ view: TenantView) throws {
        self.init(account: try AccountID.argument(view.account))
        name = view.name
        organization = view.organization
        keys = view.keys
        users = view.users
        roles = view.roles
    }
}
