import ArgumentParser
import TypedInput

// These are more specific than ArgumentParser's own initializers, so every option with a whole number is read as a `TypedNumber`.

extension Option where Value == Int {
    init(name: NameSpecification = .long, help: ArgumentHelp) {
        self.init(name: name, help: help, transform: TypedNumber.parse)
    }

    /// ArgumentParser shows no default for an option with a transform. `deploy/lib/help_dump.py` knows this suffix.
    init(wrappedValue: Int, name: NameSpecification = .long, help: ArgumentHelp) {
        var shown: ArgumentHelp = help
        shown.abstract += " (default: \(wrappedValue))"
        self.init(wrappedValue: wrappedValue, name: name, help: shown, transform: TypedNumber.parse)
    }
}

extension Option where Value == Int? {
    init(name: NameSpecification = .long, help: ArgumentHelp) {
        self.init(name: name, help: help, transform: TypedNumber.parse)
    }
}
