import AdminAPI
import ArgumentParser
import EventModel
import Glibc
import NodeSettings
import NodeSupport

/// `tenant add` through the admin API.
extension TenantCommand.Add {
    func send(_ input: AddTenantsInput, to client: AdminClient) throws -> AddedTenantsView {
        // News of a removal in another cell takes a moment to arrive.
        let deadline: ContinuousClock.Instant = .now + .seconds(2)
        while true {
            do {
                return try client.callUntilDecided(\.addTenants, input)
            } catch let failure as AdminClient.Failure where failure.status == 404 {
                return try sendEach(of: input, to: client)
            } catch let failure as AdminClient.Failure where failure.otherCell != nil && .now < deadline {
                usleep(200_000)
            } catch let failure as AdminClient.Failure where failure.isTemporary && clientToken == nil {
                let advice: String = "To get the keys if they were made, repeat the command with --client-token"
                throw AdminClient.Failure(description: "\(failure). \(advice) \(input.clientToken)")
            }
        }
    }

    /// For a leader of version 0.5.0.
    private func sendEach(of batch: AddTenantsInput, to client: AdminClient) throws -> AddedTenantsView {
        let present: Set<String> = Set(try client.call(\.tenants).tenants.map(\.account))
        var view: AddedTenantsView = try .with { _ in }
        for tenant in batch.tenants {
            var input: AddTenantInput = try AddTenantInput(json: batch.json)
            input.account = tenant.account
            input.name = tenant.name
            var entry: AddedTenantsView.Tenant = try .with { $0.account = tenant.account }
            do {
                let added: AddedTenantView = try client.callUntilDecided(\.addTenant, input)
                (entry.accessKeyId, entry.secretAccessKey) = (added.accessKeyId, added.secretAccessKey)
                view.warnings += added.warnings
            } catch let failure as AdminClient.Failure where failure.status != 409 || !present.contains(tenant.account)
            {
                guard !view.tenants.isEmpty else { throw failure }
                // The secrets of the others must still be shown.
                view.warnings.append("Account \(tenant.account) and those after it were not added: \(failure)")
                break
            } catch is AdminClient.Failure {}
            view.tenants.append(entry)
        }
        return view
    }
}

extension TenantFiles.Tenant {
    init(_ view: TenantView) throws {
        self.init(account: try AccountID.argument(view.account))
        name = view.name
        organization = view.organization
        organizationPaths = view.organizationPaths
        keys = view.keys
        users = view.users
        roles = view.roles
        for quota in view.quotas.rawValue.members { quotas[quota.key] = quota.value.integer }
    }
}
