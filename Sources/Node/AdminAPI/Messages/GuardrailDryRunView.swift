import Assembly
import NodeSupport

package struct GuardrailDryRunView: AdminView {
    package struct Route: JSONFields {
        package var account: String
        /// The ARN of the rule, schedule, pipe, mapping, function or source.
        package var route: String
        package var target: String
        package var action: String
        package var effect: GuardrailSurvey.Effect
        package var reason: String
    }

    package var routes: [Route]
    /// How many more there are.
    package var others: Int
    /// The likely mistakes of the guardrail, as putting it reports them.
    package var warnings: [String]
    /// The routes that putting it would open, one line each. Absent if there are none.
    package var opened: [String]?
}
