struct StartFailure: Error, CustomStringConvertible {
    let description: String
}
