import Enrollment
import NodeSettings

/// The command line, in which a pasted join token may have fallen into pieces or be in the wrong place.
struct TokenArguments {
    /// The arguments, with each token in one piece.
    private(set) var arguments: [String] = []
    /// The tokens, and what may be the rest of an incomplete one.
    private var secrets: [String] = []

    init(_ given: [String]) {
        var rest = given[...]
        while let first = rest.popFirst() {
            guard JoinToken.isStart(first) else {
                arguments.append(first)
                continue
            }
            let pieces = rest.prefix(while: Self.mayBePiece)
            let whole = (0...pieces.count).first { Self.isWhole(first + pieces.prefix($0).joined()) }
            let token = first + pieces.prefix(whole ?? pieces.count).joined()
            rest = rest.dropFirst(whole ?? pieces.count)
            arguments.append(token)
            secrets.append(token)
        }
    }

    private static func isWhole(_ text: String) -> Bool {
        do {
            if GroupToken.isStart(text) { _ = try GroupToken(text: text) } else { _ = try JoinToken(text: text) }
            return true
        } catch {
            return false
        }
    }

    /// A piece of a token can begin with dashes too, but is then unlikely to be a word in lower case.
    private static func mayBePiece(_ text: String) -> Bool {
        text.prefixMatch(of: #/--[a-z-]{2,20}(=|$)/#) == nil
    }

    /// A message without the tokens.
    func hiding(_ message: String) -> String {
        secrets.reduce(message) { $0.replacing($1, with: "TOKEN") }
            .replacing(#/busbar\d+\.ey[\w.\-]*/#, with: "TOKEN")
    }
}
