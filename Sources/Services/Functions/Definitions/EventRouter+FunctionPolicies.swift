import EventModel
import Router

extension EventRouter {
    /// The policies of all functions and their qualifiers.
    var functionPolicies: [StoredPolicy] {
        catalog.state.functions.flatMap { address, function in
            function.policies.values.map { text in
                StoredPolicy(of: address.arn, text: text) { [self] edit, completion in
                    updatePolicy(of: address.account, completion) { state in
                        guard var function = state.functions[address] else { return [] }
                        function.policies = function.policies.mapValues(edit)
                        return [.function(address, function)]
                    }
                }
            }
        }
    }
}
