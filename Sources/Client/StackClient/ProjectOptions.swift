/// What the command line of `deploy` and `diff` says.
package struct ProjectOptions {
    package var path: String
    package var name: String?
    /// Selects among the stacks of a CDK app; empty for all.
    package var stacks: [String] = []
    /// `KEY=VALUE`
    package var parameters: [String] = []
    /// Files with several parameters.
    package var parameterLists: [String] = []
    /// `KEY=FILE`
    package var parameterFiles: [String] = []
    /// `KEY=VARIABLE`
    package var parameterVariables: [String] = []
    /// `KEY=VALUE`
    package var tags: [String] = []
    package var removesTags: Bool = false
    package var skips: [String] = []
    package var abandons: [String] = []
    package var accepts: [String] = []

    package init(path: String) { self.path = path }
}
