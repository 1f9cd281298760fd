import AWSWire
import EventModel
import SansIO
import ServiceKit
import StorePorts

/// Tells in a description that a fleet template has made a resource, from the row that the edge keeps of it.
package enum TemplateMark {
    package static let prefix: String = "fleet-made/"

    package static func rowKey(kind: String, region: String, account: AccountID, path: String) -> String {
        "\(prefix)\(region)/\(account)/\(kind)/\(path)"
    }

    /// Adds `ManagedBy`, unless the site has replaced the resource. A description does not fail with the store.
    static func add(
        to output: JSONObject,
        of key: ResourceKey,
        kind: String,
        in store: any StorePort,
        respond: @escaping Respond
    ) {
        store.configuration(keys: [rowKey(kind: kind, region: key.region, account: key.account, path: key.name)]) {
            result in
            guard case .success(let entries) = result, case let entry?? = entries.first,
                let row = (try? JSONValue(parsing: entry.value))?.object
            else { return respond(.success(output)) }
            var output = output
            let created = row["created"]?.integer.map { Timestamp(milliseconds: Int64($0)).jsonSeconds }
            if created == nil || created == output["CreationTime"] { output["ManagedBy"] = "fleet" }
            respond(.success(output))
        }
    }
}
