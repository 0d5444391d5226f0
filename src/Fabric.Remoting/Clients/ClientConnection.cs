using Akka.Actor;
using Akka.Cluster.Tools.Client;
using Fabric.Cluster;

namespace Fabric.Remoting;

/// <summary>Keeps a cluster client (an agent that has not joined the Akka cluster) connected to a member, so that the cluster knows about it.</summary>
internal sealed class ClientConnection(ActorSystem system, string node, ClientObservations observations, TimeProvider time)
{
    private static readonly TimeSpan PingInterval = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(4);

    public async Task RunAsync(ContactSelector contacts, CancellationToken cancellationToken)
    {
        try
        {
            while (!cancellationToken.IsCancellationRequested)
            {
                if (contacts.Current is { } contact && !await StayConnectedAsync(contact, cancellationToken))
                    contacts.RecordUnreachable(contact);
                await NoThrow.Delay(PingInterval, time, cancellationToken);
            }
        }
        finally
        {
            observations.IsConnected = false;
        }
    }

    /// <summary>Connects, and pings the cluster. Returns after a failed ping, so that the caller can choose from the current members.</summary>
    /// <param name="contact">The initial contact. Its receptionist returns the two members that the client then uses (cluster.conf).</param>
    /// <returns>Whether a member has responded at all.</returns>
    private async Task<bool> StayConnectedAsync(Address contact, CancellationToken cancellationToken)
    {
        var settings = ClusterClientSettings.Create(system).WithInitialContacts([new RootActorPath(contact) / "system" / "receptionist"]);
        // Members identify a client by the name of its actor.
        var client = system.ActorOf(ClusterClient.Props(settings), node);
        try
        {
            var wasConnected = false;
            while (observations.IsConnected = await PingAsync(client, cancellationToken))
            {
                wasConnected = true;
                await NoThrow.Delay(PingInterval, time, cancellationToken);
            }
            return wasConnected;
        }
        finally
        {
            await StopAsync(client);
        }
    }

    /// <summary>Stops the client actor and waits for it, because its name can be reused only afterwards.</summary>
    private static async Task StopAsync(IActorRef client)
    {
        try
        {
            await client.GracefulStop(ReplyTimeout);
        }
        catch (TaskCanceledException)
        {
            // The actor system has terminated too, and the name is free in the next one.
        }
    }

    private static async Task<bool> PingAsync(IActorRef client, CancellationToken cancellationToken)
    {
        try
        {
            await client.Ask<ActorIdentity>(
                new ClusterClient.Send($"/user/{ClientsActor.Name}", new Identify(null), localAffinity: true), ReplyTimeout, cancellationToken);
            return true;
        }
        catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
        {
            return false;
        }
    }
}
