import StackCalls

/// The operations and fields with which a service manages the resources of one type.
package struct OperationRow: Sendable {
    /// What a template calls a field of the API.
    package struct Alias: Sendable {
        package var name: String
        package var field: String

        package init(_ name: String, field: String) {
            self.name = name
            self.field = field
        }
    }

    package var service: StackService
    package var create: String
    package var read: String
    /// Nil if only the tags can change.
    package var update: String?
    package var delete: String
    /// The properties that all four operations take to find the resource. `Ref` gives the first.
    package var keys: [String] = ["Name"]
    /// The properties and attributes whose fields have other names.
    package var aliases: [Alias] = []
    /// Whether an update keeps what it does not mention, so that a removed property must be cleared.
    package var mergesUpdates: Bool = true
    /// Whether an update keeps the secrets that it omits and that `read` does not return.
    package var keepsHiddenSecrets: Bool = false
    /// They address the resource by its attribute `Arn`. The creation takes the tags in the field `Tags`.
    package var tags: TagCalls?
    /// The field that tells a resource without tags from a later one of the same name.
    package var fingerprint: String?
    /// The field with states such as `CREATING`, `DELETING` and `UPDATE_FAILED`, if changes are asynchronous.
    package var state: String?

    /// The operations are named after `noun`, such as `CreateArchive`.
    package init(_ service: StackService, _ noun: String, readVerb: String = "Describe") {
        self.service = service
        create = "Create" + noun
        read = readVerb + noun
        update = "Update" + noun
        delete = "Delete" + noun
    }

    /// The row with some of its settings changed.
    package func with(_ change: (inout OperationRow) -> Void) -> OperationRow {
        var row: OperationRow = self
        change(&row)
        return row
    }

    func field(of name: String) -> String { aliases.first { $0.name == name }?.field ?? name }
}
