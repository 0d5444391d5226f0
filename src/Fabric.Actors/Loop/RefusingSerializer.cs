using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace Fabric.Actors;

/// <summary>Replaces Akka's general serializers, which create any type that a message names and load Newtonsoft.Json at start.</summary>
/// <remarks>The manifest is a string, because Akka would otherwise look up the type before it calls the serializer.</remarks>
public sealed class RefusingSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>Akka calls this constructor for serializers that have settings in its configuration.</summary>
    public RefusingSerializer(ExtendedActorSystem system, Config settings)
        : this(system) => _ = settings;

    public override int Identifier => 1;

    public override string Manifest(object o) => "";

    public override byte[] ToBinary(object obj) => throw new SerializationException($"{obj.GetType()} has no serializer of its own");

    public override object FromBinary(byte[] bytes, string manifest) => throw new SerializationException($"a message of type '{manifest}' is not accepted");
}
