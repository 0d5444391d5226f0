using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster.Tools.Client;
using Fabric.Cluster;

namespace Fabric.Remoting;

/// <summary>Keeps a client, an agent without a member slot, connected to a member, so that the cluster knows about it.</summary>
internal sealed class ClientConnection(ActorSystem system, string node, ClientObservations observations, TimeProvider time)
{
    private static readonly TimeSpan AskEvery = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan AnsweredWithin = TimeSpan.FromSeconds(4);

    /// <param name="members">Some members' addresses, as last read.</param>
    public async Task RunAsync(Func<ImmutableArray<Address>> members, CancellationToken cancellationToken)
    {
        try
        {
            while (!cancellationToken.IsCancellationRequested)
            {
                if (members() is { IsEmpty: false } contacts)
                    await StayAsync(contacts, cancellationToken);
                await Quiet.Delay(AskEvery, time, cancellationToken);
            }
        }
        finally
        {
            observations.IsAttended = false;
        }
    }

    /// <summary>Returns when no member responds any more, because the list of members may have changed.</summary>
    private async Task StayAsync(ImmutableArray<Address> contacts, CancellationToken cancellationToken)
    {
        var settings = ClusterClientSettings.Create(system)
            .WithInitialContacts([.. contacts.Select(c => new RootActorPath(c) / "system" / "receptionist")]);
        // Members identify a client by the name of its actor.
        var client = system.ActorOf(ClusterClient.Props(settings), node);
        try
        {
            do
            {
                observations.IsAttended = await IsAnsweredAsync(client, cancellationToken);
                await Quiet.Delay(AskEvery, time, cancellationToken);
            }
            while (observations.IsAttended && !cancellationToken.IsCancellationRequested);
        }
        finally
        {
            await StopAsync(client);
        }
    }

    /// <summary>The actor's name can be reused only after the actor has stopped.</summary>
    private static async Task StopAsync(IActorRef client)
    {
        try
        {
            await client.GracefulStop(AnsweredWithin);
        }
        catch (TaskCanceledException)
        {
            // The actor system has terminated too, and the name is free in the next one.
        }
    }

    private static async Task<bool> IsAnsweredAsync(IActorRef client, CancellationToken cancellationToken)
    {
        try
        {
            await client.Ask<ActorIdentity>(
                new ClusterClient.Send($"/user/{GuestsActor.Name}", new Identify(null), localAffinity: true), AnsweredWithin, cancellationToken);
            return true;
        }
        catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
        {
            return false;
        }
    }
}
