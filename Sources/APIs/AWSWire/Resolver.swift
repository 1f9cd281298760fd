import Authorization
import EventModel

/// Finds the resource that a request names, as the address on which the handler acts and as policies see it.
package struct Resolver<Address: Sendable> {
    typealias Resolve = (APICall) throws(AWSError) -> Resolved<Address>

    /// The resource types of AWS's authorization reference, such as `rule`; none for `*`.
    let types: [String]
    /// The condition keys in the attributes of the resource.
    let keys: [String]
    /// Why the pipeline does not ask the policies, and who does; nil if it asks them.
    fileprivate(set) var exemption: String?
    /// Reads the name. The rest runs once all fields are valid, so that one error can list all violated constraints.
    let read: (inout ConstraintChecker) -> Resolve

    /// A resource that several fields name.
    package init<Name>(
        _ types: [String],
        keys: [String] = [],
        name: @escaping (inout ConstraintChecker) -> Name,
        resolve: @escaping (Name, APICall) throws(AWSError) -> Resolved<Address>
    ) {
        (self.types, self.keys) = (types, keys)
        read = { input in
            let name = name(&input)
            return { call throws(AWSError) in try resolve(name, call) }
        }
    }

    /// A resource that one required field names.
    package init(
        _ types: [String],
        keys: [String] = [],
        field: String,
        length: ClosedRange<Int>,
        pattern: TextPattern? = nil,
        resolve: @escaping (String, APICall) throws(AWSError) -> Resolved<Address>
    ) {
        let name = { (input: inout ConstraintChecker) in
            input.string(field, required: true, length: length, pattern: pattern) ?? ""
        }
        self.init(types, keys: keys, name: name, resolve: resolve)
    }

    /// A resource that follows from the call, or whose name has errors of its own.
    package init(
        _ types: [String],
        keys: [String] = [],
        resolve: @escaping (APICall) throws(AWSError) -> Resolved<Address>
    ) {
        (self.types, self.keys) = (types, keys)
        read = { _ in resolve }
    }
}

extension Resolver where Address == AccountID {
    /// The resource `*` of the caller's account and region.
    package static var account: Self { Self([]) { Resolved(allOf: $0.caller.account, in: $0.region) } }

    /// For an operation that the pipeline cannot authorize with one question. The manual prints the reason.
    package static func exempt(_ types: [String], keys: [String] = [], because reason: String) -> Self {
        var resolver = Self(types, keys: keys) { Resolved(allOf: $0.caller.account, in: $0.region) }
        resolver.exemption = reason
        return resolver
    }
}
