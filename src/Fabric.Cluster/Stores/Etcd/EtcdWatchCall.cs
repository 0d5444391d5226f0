using Fabric.Cluster.EtcdApi;
using Grpc.Core;

namespace Fabric.Cluster;

/// <summary>An open watch stream to one member. Disposing cancels it.</summary>
/// <param name="translateError">Translates the error of a stream that ends unexpectedly.</param>
internal sealed class EtcdWatchCall(AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call, Func<RpcException, EtcdException> translateError)
    : IDisposable
{
    /// <returns>The next message; null if the member has ended the watch.</returns>
    /// <exception cref="EtcdException">The watch broke off.</exception>
    public async Task<WatchResponse?> NextAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await call.ResponseStream.MoveNext(cancellationToken) ? call.ResponseStream.Current : null;
        }
        catch (RpcException e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw translateError(e);
        }
    }

    public void Dispose() => call.Dispose();
}
