namespace Fabric.Remoting;

/// <summary>Handles requests from other agents. Requests must have no side effects.</summary>
public interface IRemoteRequestHandler
{
    /// <summary>Writes the response. The stream applies backpressure from the requester.</summary>
    /// <param name="setStatus">Call it once with the HTTP status code, before writing the first byte.</param>
    Task HandleAsync(string request, Action<int> setStatus, Stream response, CancellationToken cancellationToken);

    /// <summary>Whether the request is a subscription that stays open while the requester runs. These have their own concurrency limit.</summary>
    bool IsSubscription(string request) => false;
}
