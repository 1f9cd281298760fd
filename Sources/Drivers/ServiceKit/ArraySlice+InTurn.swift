extension ArraySlice {
    /// Runs an operation for each element after the previous one has completed, and stops at the first failure.
    package func forEachInTurn<Failure: Error>(
        _ operation: @escaping (Element, @escaping (Result<Void, Failure>) -> Void) -> Void,
        completion: @escaping (Result<Void, Failure>) -> Void
    ) {
        guard let first else { return completion(.success(())) }
        operation(first) { result in
            guard case .success = result else { return completion(result) }
            dropFirst().forEachInTurn(operation, completion: completion)
        }
    }
}
