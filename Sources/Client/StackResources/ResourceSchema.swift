import EventModel

/// The form of a property's value. Scalars are converted to it, as `"30"` to 30.
package indirect enum PropertyShape: Sendable {
    case text
    case integer
    case boolean
    /// A text that is neither shown nor recorded, wherever it comes from.
    case secret
    /// A policy: an object, or its JSON text. It becomes an object.
    case document
    /// An event pattern, given like a document. It may contain null, so it is secret as a whole if any part of it is.
    case pattern
    /// Whatever the type's `prepare` accepts.
    case any
    case list(PropertyShape)
    /// An object with keys of the user's choice.
    case map(PropertyShape)
    case object([PropertyRule])
    /// AWS has the property, and Busbar does not. The text tells the user why, or what to use instead.
    case unsupported(String)

    /// The usual form of the property `Tags`. Some types have a map instead.
    package static let tags: PropertyShape = .list(
        .object([PropertyRule("Key", isRequired: true), PropertyRule("Value")])
    )
}

/// One property of a resource, or one field of a property.
package struct PropertyRule: Sendable {
    package enum Allowed: Sendable {
        case oneOf([String])
        case range(ClosedRange<Int>)
    }

    package var name: String
    package var shape: PropertyShape
    package var isRequired: Bool
    /// Whether a change of it needs a new resource.
    package var replaces: Bool
    /// What the service assumes without it.
    package var defaultValue: JSONValue?
    package var allowed: Allowed?
    /// What happens instead, if Busbar stores the property and gives it no effect.
    package var ignored: String?
    /// The only value to which `ignored` applies; nil if it applies to all.
    package var ignoredValue: String?

    package init(
        _ name: String,
        _ shape: PropertyShape = .text,
        isRequired: Bool = false,
        replaces: Bool = false,
        default defaultValue: JSONValue? = nil,
        allowed: Allowed? = nil,
        ignored: String? = nil,
        ignoredValue: String? = nil
    ) {
        self.name = name
        self.shape = shape
        self.isRequired = isRequired
        self.replaces = replaces
        self.defaultValue = defaultValue
        self.allowed = allowed
        self.ignored = ignored
        self.ignoredValue = ignoredValue
    }

    package var isSupported: Bool {
        if case .unsupported = shape { false } else { true }
    }
}

/// What a template can say about the resources of one type.
package struct ResourceSchema: Sendable {
    /// The property with the resource's name, which the stack generates if the template has none. A change of it replaces the resource.
    package struct Naming: Sendable {
        package var property: String
        package var maximumLength: Int

        package init(_ property: String, maximumLength: Int) {
            self.property = property
            self.maximumLength = maximumLength
        }
    }

    /// Such as `AWS::SQS::Queue`.
    package var type: String
    package var naming: Naming?
    package var properties: [PropertyRule]
    /// The names that `Fn::GetAtt` accepts.
    package var attributes: [String]

    package init(_ type: String, naming: Naming? = nil, properties: [PropertyRule], attributes: [String] = []) {
        self.type = type
        self.naming = naming
        self.properties = properties
        self.attributes = attributes
    }

    package subscript(property: String) -> PropertyRule? { properties.first { $0.name == property } }

    /// Whether a change of a property, or of a field such as `Property.Field`, needs a new resource.
    package func replaces(_ property: String) -> Bool {
        if property == PullTag.path { return true }
        let path: [Substring] = property.split(separator: ".")
        if path.count == 2, case .object(let fields)? = self[String(path[0])]?.shape {
            return fields.contains { $0.name == path[1] && $0.replaces }
        }
        return property == naming?.property || self[property]?.replaces == true
    }
}
