using System.Runtime.Serialization;
using System.Text;
using Akka.Actor;
using Akka.Serialization;

namespace Fabric.Remoting;

/// <summary>Serializes <see cref="ConnectedClients"/> as one node name per line.</summary>
internal sealed class ConnectedClientsSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    // Part of the wire format, so it does not follow the type's name.
    private const string ReportManifest = "here";

    public override int Identifier => 9443;

    public override string Manifest(object o) => ReportManifest;

    public override byte[] ToBinary(object obj) => obj is ConnectedClients clients
        ? Encoding.UTF8.GetBytes(string.Join('\n', clients.Nodes))
        : throw new SerializationException($"{obj.GetType()} is not a message about cluster clients");

    public override object FromBinary(byte[] bytes, string manifest) => manifest == ReportManifest
        ? new ConnectedClients([.. Encoding.UTF8.GetString(bytes).Split('\n', StringSplitOptions.RemoveEmptyEntries)])
        : throw new SerializationException($"a message '{manifest}' is not accepted");
}
