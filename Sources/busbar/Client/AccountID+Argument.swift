import ArgumentParser
import EventModel
import TypedInput

extension AccountID {
    /// Reads an argument of a command.
    @discardableResult
    static func argument(_ text: String) throws -> AccountID {
        do { return try TypedAccount.parse(text) } catch { throw ValidationError(error.description) }
    }
}
