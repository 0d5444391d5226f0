using System.Buffers.Binary;
using System.Runtime.Serialization;
using System.Text;
using Akka.Actor;
using Akka.Serialization;

namespace Fabric.Remoting;

/// <summary>Serializes <see cref="RemoteMessage"/>s. A response part is a fixed-size header followed by the raw data.</summary>
internal sealed class RemoteMessageSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    private const int HeaderBytes = 11;

    public override int Identifier => 9442;

    // The manifests are part of the wire format, so they do not follow the types' names.
    public override string Manifest(object o) => o switch
    {
        RemoteMessage.Request => "ask",
        RemoteMessage.Pull => "next",
        RemoteMessage.Cancel => "enough",
        _ => "part",
    };

    public override byte[] ToBinary(object obj)
    {
        switch (obj)
        {
            case RemoteMessage.Request request:
                return Encoding.UTF8.GetBytes(request.Text);
            case RemoteMessage.Pull pull:
                return BitConverter.GetBytes(pull.ResponseId);
            case RemoteMessage.Cancel cancel:
                return BitConverter.GetBytes(cancel.ResponseId);
            case RemoteMessage.Part part:
                var bytes = new byte[HeaderBytes + part.Data.Length];
                BinaryPrimitives.WriteInt64LittleEndian(bytes, part.ResponseId);
                BinaryPrimitives.WriteInt16LittleEndian(bytes.AsSpan(8), (short)part.Status);
                bytes[10] = part.IsLast ? (byte)1 : (byte)0;
                part.Data.CopyTo(bytes.AsMemory(HeaderBytes));
                return bytes;
            default:
                throw new SerializationException($"{obj.GetType()} is not a request or response message");
        }
    }

    public override object FromBinary(byte[] bytes, string manifest) => manifest switch
    {
        "ask" => new RemoteMessage.Request(Encoding.UTF8.GetString(bytes)),
        "next" when bytes.Length == 8 => new RemoteMessage.Pull(BinaryPrimitives.ReadInt64LittleEndian(bytes)),
        "enough" when bytes.Length == 8 => new RemoteMessage.Cancel(BinaryPrimitives.ReadInt64LittleEndian(bytes)),
        "part" when bytes.Length >= HeaderBytes => new RemoteMessage.Part(BinaryPrimitives.ReadInt64LittleEndian(bytes),
            BinaryPrimitives.ReadInt16LittleEndian(bytes.AsSpan(8)), bytes[10] == 1, bytes.AsMemory(HeaderBytes)),
        _ => throw new SerializationException($"a message '{manifest}' of {bytes.Length} bytes is not accepted"),
    };
}
