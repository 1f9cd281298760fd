import Authorization
import EventModel
import SansIO
import ServiceKit
import StorePorts

/// An account's consent that a rule of another account delivers to one of its buses with one of its roles (decision 77).
package struct RoleBinding: ResourceRecord {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("role-binding")
    package static let restoration: Restoration = .staysLatestUnlessPurged
    package static let pluralName: String = "role bindings"

    /// The canonical ARNs.
    package let rule: String
    package let role: String
    package let bus: String

    package init(rule: String, role: String, bus: String) {
        self.rule = rule
        self.role = role
        self.bus = bus
    }

    package init?(_ object: JSONObject) {
        guard let rule = object["rule"]?.string, let role = object["role"]?.string, let bus = object["bus"]?.string
        else { return nil }
        self.init(rule: rule, role: role, bus: bus)
    }

    package var object: JSONObject { ["rule": .string(rule), "role": .string(role), "bus": .string(bus)] }

    /// The name of the row. The ARNs of rules and roles have no spaces.
    package var name: String { String(joining: rule, " ", role, " ", bus) }
}

/// The role bindings of the accounts of this cell.
package final class RoleBindings {
    package static let perAccount: Int = 1_000

    package let table: ResourceTable<RoleBinding>

    init(_ storage: ResourceStorage) { table = ResourceTable(storage, quota: Self.perAccount) }

    package func contains(_ binding: RoleBinding, of account: AccountID) -> Bool {
        table[table.key(binding.name, of: account)] != nil
    }

    /// The bindings of an account in the order of their names; with `rule`, only those of that rule.
    package func all(of account: AccountID, rule: String? = nil) -> [RoleBinding] {
        let prefix: String = rule.map { "\($0) " } ?? ""
        let names: [String] = table.names(of: account)
        let rest: ArraySlice<String> = names[names.orderedIndex { TextKey($0) < TextKey(prefix) }...]
        return rest.prefix { $0.utf8.starts(with: prefix.utf8) }.compactMap { table[table.key($0, of: account)] }
    }
}

extension RoleBinding {
    /// The binding that the definition of a target needs; nil unless it has a role and a bus.
    package init?(_ definition: JSONObject, rule: String, on bus: BusAddress) {
        guard let role = definition["RoleArn"]?.string.flatMap({ ARN($0) }),
            let destination = definition["Arn"]?.string.flatMap({ BusAddress(arn: $0) })
        else { return nil }
        let canonical: ARN = role.canonicalRole(in: ARN.partition(of: bus.region))
        self.init(rule: bus.ruleARN(rule), role: canonical.description, bus: destination.arn)
    }
}
