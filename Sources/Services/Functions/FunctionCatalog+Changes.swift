import AccessPolicy
import EventModel
import Router
import SansIO

/// Changes of functions.
extension FunctionCatalog {
    /// The most functions of an account.
    static let functionsPerAccount = 1_000
    /// The most qualifiers with a policy of their own.
    static let policiesPerFunction = 100

    /// The function at an address; nil when there is none.
    public func function(_ address: FunctionAddress) -> Function? { catalog.state.functions[address] }

    /// The functions of an account in a region, in order.
    public func functions(of account: AccountID, region: String) -> [FunctionAddress] {
        catalog.state.functions.keys.filter { $0.account == account && $0.region == region }.sorted()
    }

    /// Sees to it that a function exists.
    public func ensureFunction(
        _ address: FunctionAddress,
        completion: @escaping (Result<Function, FunctionFault>) -> Void
    ) {
        if let function = function(address) { return completion(.success(function)) }
        changeFunction(address, createsIt: true, completion: completion) { _ in }
    }

    /// Adds a statement to the policy of a function, which it creates if there is none.
    ///
    /// - Parameters:
    ///   - permission: the statement.
    ///   - reference: the function, with the qualifier whose policy gets the statement.
    ///   - revision: the revision that the policy, or what it belongs to, must have; nil for any.
    ///   - completion: receives the changed function.
    public func addPermission(
        _ permission: FunctionPermission,
        to reference: FunctionReference,
        revision: String?,
        completion: @escaping (Result<Function, FunctionFault>) -> Void
    ) {
        changePolicy(of: reference, revision: revision, isRemoval: false, completion: completion) {
            (policy) throws(FunctionFault) in
            guard !policy.contains(permission.sid) else { throw .statementExists }
            policy.add(permission.statement(on: reference))
            guard let text = policy.text else { return }
            let size = text.utf8.count
            guard size <= FunctionPermission.maximumPolicyBytes else { throw .policyTooLong(size) }
            do throws(PolicyError) {
                _ = try PolicyDocument(parsing: text, mode: .stored)
            } catch {
                throw .invalid(error.description)
            }
        }
    }

    /// Removes a statement from the policy of a function.
    public func removePermission(
        _ sid: String,
        from reference: FunctionReference,
        revision: String?,
        completion: @escaping (Result<Function, FunctionFault>) -> Void
    ) {
        changePolicy(of: reference, revision: revision, isRemoval: true, completion: completion) {
            (policy) throws(FunctionFault) in
            guard policy.text != nil else { throw .noPolicy }
            guard policy.contains(sid) else { throw .noSuchStatement }
            policy.remove(sid)
        }
    }

    /// Whether a policy may be changed under a revision: its own, or that of the version or alias which has it. Nil matches any.
    package func matches(_ revision: String?, _ reference: FunctionReference, of function: Function) -> Bool {
        guard let revision else { return true }
        let owner: String? =
            if let name = reference.qualifier {
                function.deployment?.aliases[name]?.revision
                    ?? catalog.state.version(reference).flatMap { $0.0 == name ? $0.1.revision : nil }
            } else {
                function.deployment?.latest.revision
            }
        return revision == owner || revision == function.policies[reference.qualifier ?? ""].map(Function.revision)
    }

    private func changePolicy(
        of reference: FunctionReference,
        revision: String?,
        isRemoval: Bool,
        completion: @escaping (Result<Function, FunctionFault>) -> Void,
        change: @escaping (inout FunctionPolicy) throws(FunctionFault) -> Void
    ) {
        let place = reference.qualifier ?? ""
        changeFunction(reference.function, createsIt: !isRemoval, usesReserve: isRemoval, completion: completion) {
            [self] (function) throws(FunctionFault) in
            guard matches(revision, reference, of: function) else { throw .otherRevision }
            var policy = try FunctionPolicy(function.policies[place])
            try change(&policy)
            function.policies[place] = policy.text
            guard function.policies.count <= Self.policiesPerFunction else {
                throw .invalid("A function may have policies for \(Self.policiesPerFunction) qualifiers.")
            }
        }
    }

    /// Changes a function. `createsIt` tells whether one that does not exist comes into being.
    func changeFunction(
        _ address: FunctionAddress,
        createsIt: Bool,
        usesReserve: Bool = false,
        completion: @escaping (Result<Function, FunctionFault>) -> Void,
        change: @escaping (inout Function) throws(FunctionFault) -> Void
    ) {
        let now = context.clock.wall
        catalog.changeFunctions(of: address.account, usesReserve: usesReserve, completion) {
            state throws(FunctionFault) in
            let present = state.functions[address]
            if present == nil {
                guard createsIt else { throw .noSuchFunction }
                let count = state.functions.keys.count { $0.account == address.account }
                guard count < Self.functionsPerAccount else {
                    throw .tooManyFunctions(limit: Self.functionsPerAccount)
                }
            }
            var function = present ?? Function(created: now)
            try change(&function)
            guard function != present else { return ([], function) }
            function.modified = now
            return ([.function(address, function)], function)
        }
    }
}

extension Catalog {
    /// Runs a change of an account's functions.
    func changeFunctions<Value>(
        of account: AccountID,
        usesReserve: Bool = false,
        _ completion: @escaping (Result<Value, FunctionFault>) -> Void,
        _ change: @escaping (CatalogState) throws(FunctionFault) -> (deltas: [CatalogDelta], value: Value)
    ) {
        perform(
            for: account,
            usesReserve: usesReserve,
            { state throws(CatalogError) in
                do throws(FunctionFault) {
                    let outcome = try change(state)
                    return (outcome.deltas, .success(outcome.value))
                } catch {
                    return ([], .failure(error))
                }
            },
            completion: { (result: Result<Result<Value, FunctionFault>, CatalogError>) in
                switch result {
                case .success(let outcome): completion(outcome)
                case .failure(.store(let error)): completion(.failure(.store(error)))
                case .failure(.tooLarge(let text)): completion(.failure(.invalid(text)))
                case .failure(let error): completion(.failure(.invalid("\(error)")))
                }
            }
        )
    }
}

extension Function {
    /// Names the content of a policy, as a UUID: another text has another name.
    public static func revision(of policy: String) -> String {
        var generator = SeededGenerator(seed: Fingerprint.of(policy.utf8))
        return EventID.make(using: &generator)
    }
}
