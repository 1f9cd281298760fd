import AdminAPI
import Authorization
import EventModel
import NodeSettings
import NodeSupport

extension NetworkCommand {
    /// Warns of each account or organization in a setting that covers nobody in the cells that these clients reach.
    ///
    /// The setting may be the whole section, one entry, or its accounts. Any other is ignored.
    static func advise(on setting: String, _ value: JSONValue, asking clients: () throws -> [AdminClient]) throws {
        let keys: [String] = setting.split(separator: ".").map(String.init)
        guard keys.first == NetworkRule.section else { return }
        let section: JSONValue = keys.dropFirst().reversed().reduce(value) { .object([$1: $0]) }
        let entries: [JSONObject.Member] = section.object?.members ?? []
        guard entries.contains(where: { $0.value.object?["accounts"] != nil }) else { return }
        var members: [NetworkAdvice.Member] = []
        for client in try clients() {
            // Without the accounts of one cell, a right name could get a warning.
            guard let view: TenantsView = try client.ifAvailable(\.tenants) else {
                return StandardStreams.say(
                    "warning: the accounts cannot be listed, so \(setting) is not compared with them"
                )
            }
            for tenant in view.tenants {
                guard let account = AccountID(tenant.account) else { continue }
                members.append(.init(account, organization: tenant.organization, paths: tenant.organizationPaths))
            }
        }
        let advice: NetworkAdvice = NetworkAdvice(hosting: members)
        for entry in entries {
            let grantees: [String] = (entry.value.object?["accounts"]?.array ?? []).compactMap(\.string)
            for warning in advice.warnings(about: grantees, of: entry.key) {
                StandardStreams.say("warning: \(warning)")
            }
        }
    }
}
