using System.Net.Sockets;
using Fabric.Datapath.Drivers;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <summary>Finds the largest ping that gets a reply.</summary>
internal sealed class MtuSearch(ProbeSockets sockets, ConnectionWatch watch)
{
    private const int SmallBytes = 100, SizesPerRound = 12, Repeats = 3;

    private static readonly TimeSpan s_roundTime = TimeSpan.FromMilliseconds(450);

    /// <param name="interfaceBytes">The MTU of the client's interface; null if it has no route.</param>
    /// <returns>Null if no ping can be sent.</returns>
    public async Task<MtuProbe?> RunAsync(IpAddress target, int? interfaceBytes, CancellationToken deadline)
    {
        if (interfaceBytes is not { } mtu || mtu > ushort.MaxValue)
            return null;
        sockets.Traffic.AddPings(sockets.Request.Source, target);
        try
        {
            using var socket = sockets.Namespace.Run(() => new EchoSocket(sockets.Request.Source));
            var passing = await FindLargestAsync(socket, target, [SmallBytes, mtu], deadline);
            for (var step = mtu - SmallBytes; passing is >= SmallBytes && passing < mtu && step > 1;)
            {
                var (from, range) = (passing.Value, step);
                step = (range + SizesPerRound - 1) / SizesPerRound;
                int[] sizes = [.. Enumerable.Range(1, SizesPerRound).Select(count => Math.Min(mtu, from + count * step)).Distinct()];
                passing = await FindLargestAsync(socket, target, sizes, deadline) is { } larger ? Math.Max(from, larger) : null;
            }
            return passing is { } largest ? new MtuProbe(target, mtu, largest, watch.ReportedMtu) : null;
        }
        catch (SocketException)
        {
            return null;
        }
    }

    /// <returns>0 if no size got a reply; null if the deadline came first.</returns>
    private async Task<int?> FindLargestAsync(EchoSocket socket, IpAddress target, int[] sizes, CancellationToken deadline)
    {
        var requests = sizes.ToDictionary(size => size, _ => socket.CreateRequest(target));
        for (var repeat = 0; repeat < Repeats && !requests[sizes[^1]].Reply.IsCompleted; repeat++)
        {
            foreach (var (size, request) in requests.Where(entry => !entry.Value.Reply.IsCompleted))
                request.Send(size);
            await Task.WhenAny(requests[sizes[^1]].Reply, Task.Delay(s_roundTime / Repeats, sockets.Time, deadline));
        }
        var largest = requests.Where(entry => entry.Value.Reply.IsCompleted).Select(entry => entry.Key).DefaultIfEmpty().Max();
        return deadline.IsCancellationRequested ? null : largest;
    }
}
