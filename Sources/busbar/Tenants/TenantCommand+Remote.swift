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
            } catch let failure as AdminClient.Failure where failure.otherCell != nil && .now < deadline {
                usleep(200_000)
            } catch let failure as AdminClient.Failure where failure.isTemporary && clientToken == nil {
                let advice: String = "To get the keys if they were made, repeat the command with --client-token"
                throw AdminClient.Failure(description: "\(failure). \(advice) \(input.clientToken)")
            }
        }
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
