import EventModel
import SansIO
import ServiceKit
import StorePorts

/// The random data key of a resource that has or had a customer key. The name of its row is the key's number.
struct DataKeyRecord: ResourceRecord {
    static let kind: ResourceKey.Kind = ResourceKey.Kind("data-key")
    static let restoration: Restoration = .followsCustomerKey
    static let pluralName: String = "data keys"

    var resourceKind: KeyedResource.Kind
    var resourceName: String
    /// The ARN of the key that wraps ``material``. Without one, only the encryption of the row protects it.
    var customerKey: String?
    /// Empty once the key is erased. The row stays, to tell erased data from corrupt data.
    var material: [UInt8]
    /// Whether new data of the resource uses this key.
    var isCurrent: Bool = true
    /// The day on which the resource was deleted.
    var releaseDay: Int?

    var isErased: Bool { material.isEmpty }

    var object: JSONObject {
        var object = JSONObject()
        object["kind"] = .string(resourceKind.rawValue)
        object["name"] = .string(resourceName)
        object["customerKey"] = customerKey.map { .string($0) }
        object["material"] = .string(Base64.encode(material))
        object["current"] = .bool(isCurrent)
        object["releaseDay"] = releaseDay.map { .integer($0) }
        return object
    }

    func resource(at key: ResourceKey) -> KeyedResource {
        KeyedResource(resourceKind, region: key.region, account: key.account, name: resourceName)
    }
}

extension DataKeyRecord {
    init?(_ object: JSONObject) {
        guard let kind = object["kind"]?.string.flatMap(KeyedResource.Kind.init), let name = object["name"]?.string,
            let text = object["material"]?.string.map({ Array($0.utf8) }), let material = Base64.decode(text.span),
            let isCurrent = object["current"]?.bool
        else { return nil }
        self.init(
            resourceKind: kind,
            resourceName: name,
            customerKey: object["customerKey"]?.string,
            material: material,
            isCurrent: isCurrent,
            releaseDay: object["releaseDay"]?.integer
        )
    }
}
