import AdminAPI
import ArgumentParser
import EventModel
import NodeSupport

extension TenantCommand.Remove {
    /// Asks for confirmation, calls `remove`, and waits until the data is deleted.
    func deleteData(of account: AccountID, isListed: Bool, _ client: AdminClient, remove: () throws -> Void)
        async throws
    {
        let status = try client.call(\.purgeStatus, account)
        if let obstacle = status.obstacle {
            throw AdminClient.Failure(description: "\(obstacle). Nothing was changed.")
        }
        TenantCommand.say("This deletes the data of account \(account), and cannot be undone:")
        if isListed { TenantCommand.say("- its access keys, users and roles") }
        for resource in status.resources.object?.members ?? [] {
            TenantCommand.say("- \(resource.key): \(resource.value.text)")
        }
        try confirm(account, ["- any messages, archived events, waiting events and metrics"])
        try remove()
        do {
            try client.call(\.purge, .with { $0.account = account.description })
        } catch let failure as AdminClient.Failure where isListed && failure.otherCell != nil {
            // This cell had a second copy of the account, as after a restore. The node purges that all the same.
            TenantCommand.say("Warning: cell \(failure.otherCell ?? "") has the account too, and keeps its data.")
        }
        do {
            try await waitForPurge(of: account, client)
        } catch let failure as AdminClient.Failure {
            let advice = "The node continues the purge by itself; run the command again to confirm its end."
            let stop: String = failure.description.hasSuffix(".") ? "" : "."
            throw AdminClient.Failure(description: "\(failure)\(stop) \(advice)")
        }
        let wasKnown: Bool = isListed || status.isPending || status.resources.object?.members.isEmpty == false
        TenantCommand.say(
            wasKnown
                ? "The data of account \(account) is deleted. Existing backups still contain it."
                : "This cell had no resources of account \(account). If you expected some, check the number and the cell."
        )
    }

    private func waitForPurge(of account: AccountID, _ client: AdminClient) async throws {
        while true {
            let status = try client.call(\.purgeStatus, account)
            if !status.isPending { return }
            if let fault = status.fault { throw AdminClient.Failure(description: fault) }
            try await Task.sleep(for: .milliseconds(250))
        }
    }
}
