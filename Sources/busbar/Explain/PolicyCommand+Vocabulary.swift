import AccessPolicy

extension PolicyCommand {
    /// The actions and condition keys against which the commands check policies.
    static func vocabulary() -> PolicyVocabulary {
        // PLACEHOLDER: return the vocabulary of the operation declarations. Until then, no name gets a warning.
        PolicyVocabulary()
    }
}
