<!-- Types that only reflection reaches. The compiler would leave them out. -->
<linker>
  <!--
    Akka creates its own parts, and our plugins, serializers and loggers, from their types or type names. That needs only constructors. A whole assembly
    would also keep all methods of its types' base classes, such as List, for every instantiation in the agent.
  -->
  <assembly fullname="Akka"><type fullname="*"><method name=".ctor" /></type></assembly>
  <assembly fullname="Akka.Cluster"><type fullname="*"><method name=".ctor" /></type></assembly>
  <assembly fullname="Akka.Cluster.Tools"><type fullname="*"><method name=".ctor" /></type></assembly>
  <assembly fullname="Akka.Coordination"><type fullname="*"><method name=".ctor" /></type></assembly>
  <assembly fullname="Akka.DependencyInjection"><type fullname="*"><method name=".ctor" /></type></assembly>
  <assembly fullname="Akka.Hosting"><type fullname="*"><method name=".ctor" /></type></assembly>
  <assembly fullname="Akka.Persistence"><type fullname="*"><method name=".ctor" /></type></assembly>
  <assembly fullname="Akka.Remote"><type fullname="*"><method name=".ctor" /></type></assembly>
  <assembly fullname="Akka.Streams">
    <type fullname="Akka.Streams.Serialization.StreamRefSerializer" />
    <type fullname="Akka.Streams.Implementation.StreamRef.IStreamRefsProtocol" />
    <type fullname="Akka.Streams.Implementation.StreamRef.SinkRefImpl" />
    <type fullname="Akka.Streams.Implementation.StreamRef.SourceRefImpl" />
  </assembly>
  <assembly fullname="Fabric.Actors"><type fullname="*"><method name=".ctor" /></type></assembly>
  <assembly fullname="Fabric.Remoting"><type fullname="*"><method name=".ctor" /></type></assembly>
  <!-- Akka looks for an App.config, also when it is given a configuration. -->
  <assembly fullname="System.Configuration.ConfigurationManager"><type fullname="*"><method name=".ctor" /></type></assembly>
  <assembly fullname="Akka"><type fullname="Akka.Configuration.Hocon.*Configuration*" /></assembly>
  <assembly fullname="Google.Protobuf">
    <type fullname="Google.Protobuf.IMessage" />
  </assembly>
</linker>
