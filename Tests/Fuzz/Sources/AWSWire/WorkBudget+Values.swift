import SansIO

/// Stands in for the module's file of this name, which needs most of the drivers. The costs do not affect what is read.
extension WorkBudget {
    static let valueSteps: Int = 1
    static let hashedNameSteps: Int = 1
}
