import Advice

extension StandardStreams {
    /// Warns of the likely mistakes in a pattern. Without a subject, its fields decide what it is for.
    static func advise(onPattern text: String?, for subject: PatternAdvice.Subject? = .events) {
        for advice in PatternAdvice.all(on: text ?? "", for: subject) { say("warning: the pattern, \(advice)") }
    }
}
